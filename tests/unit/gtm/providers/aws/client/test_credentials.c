/* SPDX-License-Identifier: Apache-2.0 */
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/providers/aws/client/aws_int.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

/* Only texts: nothing is sent. */
static void a_token_goes_in_clear_only_to_an_agent(void **state)
{
    static const char *const cases[][3] = {
        {"/v2/credentials/a", "https://other.test/", "http://169.254.170.2/v2/credentials/a"},
        {NULL, "http://169.254.170.23/v1", "http://169.254.170.23/v1"},
        {NULL, "http://[fd00:ec2::23]/v1", "http://[fd00:ec2::23]/v1"},
        {NULL, "https://agent.test/", "https://agent.test/"},
        {NULL, "http://agent.test/", ""},
        {NULL, "http://127.0.0.1@agent.test/", ""},
        {"v2", NULL, ""},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char *url = gtm_aws__agent_url(cases[i][0], cases[i][1]);
        assert_string_equal(url ? url : "", cases[i][2]);
        gtm_free(url);
    }
}

static void the_first_endpoint_that_fits_is_used(void **state)
{
    static const char text[] =
        "node: {name: n, region: r}\ncluster_file: c\naws:\n  credentials: {role: pod}\n  "
        "endpoint: http://all\n  endpoints:\n"
        "  - {service: sts, region: us-east-1, url: 'http://us'}\n  - {service: sts, region: "
        "eu-west-1, url: 'http://eu'}\n  - {service: sts, url: 'http://sts'}\n";
    char url[AWS_URL_BYTES];
    struct gtm_diags diags = {0};
    struct gtm_error err = {0};
    struct gtm_loop *loop = gtm_loop_new();
    struct gtm_node *node = gtm_node_parse("/node.yaml", text, strlen(text), &diags);
    struct gtm_aws *aws = gtm_aws_new(loop, gtm_clock_system(), "eu-west-1");
    assert_int_equal(gtm_aws_configure(aws, node, &err), GTM_OK);
    assert_string_equal(gtm_aws__url(aws, "sts", url), "http://eu");
    assert_string_equal(gtm_aws__url(aws, "ecs", url), "http://all");
    gtm_aws_free(aws);
    gtm_node_free(node);
    gtm_loop_free(loop);
    gtm_diags_fini(&diags);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_token_goes_in_clear_only_to_an_agent),
        cmocka_unit_test(the_first_endpoint_that_fits_is_used),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
