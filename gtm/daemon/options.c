/* SPDX-License-Identifier: Apache-2.0
 *
 * See options.h.
 */
#include "gtm/daemon/options.h"

#include <getopt.h>

#define DEFAULT_CONFIG "/etc/gtm/node.yaml"

void gtmd_options_help(FILE *out)
{
    fputs("Usage: gtmd [--config FILE] [--check | --replace]\n"
          "Answers DNS queries for the zones of FILE's cluster_file, and checks the health of "
          "endpoints.\n\n"
          "  -c, --config FILE  Read this node file (default: " DEFAULT_CONFIG ").\n"
          "      --check        Load the configuration and report its errors, without serving.\n"
          "      --replace      Take over from the gtmd that runs on the same data_dir, without "
          "losing a\n"
          "                     query. The old gtmd keeps running if the new one cannot serve. If "
          "no gtmd\n"
          "                     runs there, the new one starts normally.\n"
          "      --version      Print the version.\n"
          "  -h, --help         Print this help.\n\n"
          "Signals: SIGHUP reloads, SIGUSR2 starts a new gtmd with --replace, SIGTERM and SIGINT "
          "stop.\n"
          "Exit status: 0 done, 1 failed, 2 wrong usage or configuration.\n",
          out);
}

int gtmd_options_parse(int argc, char **argv, struct gtmd_options *ret_options, FILE *err)
{
    enum { OPT_CHECK = 256, OPT_VERSION, OPT_REPLACE, OPT_TRIAL };
    static const struct option longs[] = {{"config", required_argument, NULL, 'c'},
                                          {"check", no_argument, NULL, OPT_CHECK},
                                          {"replace", no_argument, NULL, OPT_REPLACE},
                                          {"trial", no_argument, NULL, OPT_TRIAL},
                                          {"version", no_argument, NULL, OPT_VERSION},
                                          {"help", no_argument, NULL, 'h'},
                                          {0}};
    *ret_options = (struct gtmd_options){.config = DEFAULT_CONFIG};
    optind = 0; /* start over: tests parse more than once */
    opterr = 0;
    int c;
    while ((c = getopt_long(argc, argv, ":c:h", longs, NULL)) != -1) {
        switch (c) {
        case 'c':
            ret_options->config = optarg;
            break;
        case OPT_CHECK:
            ret_options->action = GTMD_ACTION_CHECK;
            break;
        case OPT_REPLACE:
            ret_options->replace = true;
            break;
        case OPT_TRIAL:
            ret_options->action = GTMD_ACTION_TRIAL;
            return 0;
        case OPT_VERSION:
            ret_options->action = GTMD_ACTION_VERSION;
            return 0;
        case 'h':
            ret_options->action = GTMD_ACTION_HELP;
            return 0;
        case ':':
            fprintf(err, "gtmd: %s needs a value (see --help)\n", argv[optind - 1]);
            return -1;
        default:
            fprintf(err, "gtmd: unknown option %s (see --help)\n", argv[optind - 1]);
            return -1;
        }
    }
    if (optind < argc) {
        fprintf(err, "gtmd: unexpected argument '%s' (see --help)\n", argv[optind]);
        return -1;
    }
    return 0;
}
