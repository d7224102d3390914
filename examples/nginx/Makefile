# SPDX-License-Identifier: MIT
# Builds the module for Debian's nginx, with the packages nginx-dev and libhiredis-dev. Copy amalgamation/ of the release archive
# here as redlatch/, or write it with `packaging/amalgamate.py redlatch`. Then run make.
NGINX_SOURCE ?= /usr/share/nginx/src

ngx_http_redlatch_module.so: ngx_http_redlatch_module.c config redlatch/redlatch.c
	rm -rf build && cp -r $(NGINX_SOURCE) build
	cd build && ./configure --with-compat --with-cc-opt=-DNDEBUG --add-dynamic-module=$(CURDIR) && $(MAKE) -f objs/Makefile modules
	cp build/objs/$@ $@

clean:
	rm -rf build ngx_http_redlatch_module.so
