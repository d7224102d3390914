/* SPDX-License-Identifier: MIT */
/* test_exit.cpp - a static Request or ElectionOptions keeps its name during exit, after its destructor has run. */
#include <redlatch.hpp>

#include <cstdio>

template <class Named> static void expect_name(const Named &named, const std::string &expected)
{
    if (std::string_view(static_cast<const char *>(named.name), named.name_len) == expected)
        return;
    std::fputs("[  FAILED  ] names_outlast_exit\n", stderr);
    std::_Exit(1);
}

static void use_statics()
{
    static const redlatch::Request request(std::string(RL_MAX_NAME, 'r'), redlatch::ms(1000));
    static const redlatch::ElectionOptions options(std::string("office"));
    /* These take over the memory of the names, if that was freed. */
    const redlatch::ElectionOptions others[] = {redlatch::ElectionOptions(std::string(RL_MAX_NAME, 'x')),
                                                redlatch::ElectionOptions(std::string("others"))};

    expect_name(request, std::string(RL_MAX_NAME, 'r'));
    expect_name(redlatch::Request(request), std::string(RL_MAX_NAME, 'r'));
    expect_name(options, "office");
    expect_name(others[1], "others");
}

int main()
{
    if (std::atexit(use_statics) != 0)
        return 1;
    use_statics();
}
