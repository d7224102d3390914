// SPDX-License-Identifier: MIT
/* RedissonFailover.java - the worker of ../failover.c for Redisson's RLock, with the default settings but smaller pools.
 *
 * RLock has no call that extends a lease, so the worker enters the lock again, which does. That also restores a key that a new
 * primary lacks, which Redisson's own watchdog would not.
 */
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.config.BaseMasterSlaveServersConfig;
import org.redisson.config.Config;

public class RedissonFailover {
    static RedissonClient connect(String url) {
        String[] parts = url.substring(url.indexOf("://") + 3).split("/");
        String[] hosts = Arrays.stream(parts[0].split(",")).map(host -> "redis://" + host).toArray(String[]::new);
        Config config = new Config().setThreads(2).setNettyThreads(2);
        if (url.startsWith("redis://")) {
            config.useSingleServer().setAddress(url).setConnectionMinimumIdleSize(2);
            return Redisson.create(config);
        }
        BaseMasterSlaveServersConfig<?> servers = url.startsWith("redis+sentinel")
            ? config.useSentinelServers().setMasterName(parts[1]).addSentinelAddress(hosts)
            : config.useClusterServers().addNodeAddress(hosts);
        servers.setMasterConnectionMinimumIdleSize(2);
        servers.setSlaveConnectionMinimumIdleSize(2);
        return Redisson.create(config);
    }

    public static void main(String[] args) throws Exception {
        RedissonClient client = null;
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null;) {
            String[] words = line.split(" ");
            boolean done = true;
            try {
                if (words[0].equals("connect"))
                    client = connect(args[0]); // the previous one stays: its shutdown would count as time without a lock
                else
                    done = client.getLock(words[1]).tryLock(0, Long.parseLong(words[2]), TimeUnit.MILLISECONDS);
            } catch (RuntimeException error) {
                done = false;
            }
            System.out.println(done ? 1 : 0);
        }
        System.exit(0);
    }
}
