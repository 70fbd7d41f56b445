/* SPDX-License-Identifier: Apache-2.0 */
#include "aws/ec2.h"

#include <string.h>

#include "aws/client.h"
#include "aws/keys_private.h"

#define PAGE      "50" /* instances; each takes about 10 KB, and a response is limited to AWS_XML_MAX bytes */
#define PAGES_MAX 100
#define INSTANCES "reservationSet/item/instancesSet/item/"

/* Returns the XML path of an instance's addresses of this type. */
static const char *path_of(const char *addr_type)
{
    if (strcmp(addr_type, "public_v4") == 0)
        return INSTANCES "ipAddress";
    if (strcmp(addr_type, "public_v6") == 0)
        return INSTANCES "networkInterfaceSet/item/ipv6AddressesSet/item/ipv6Address";
    return INSTANCES "privateIpAddress";
}

/*
 * Prefers the region from the instance metadata, as go-discover does. AWS_REGION is only a fallback, because it may
 * have been set for other AWS calls.
 */
static int find_region(struct arena *arena, const char **ret_region, struct err *err)
{
    *ret_region = aws_first_set(aws_instance_region(arena), aws_region_from_env(arena));
    if ((*ret_region)[0] != '\0')
        return OK;
    return err_set(err, ERR_INVALID,
                   "the region is not known: set \"region\", because this machine has no EC2 metadata service");
}

/*
 * Appends the addresses of one page. ret_next holds this page's token, and receives the next one ("" after the last).
 */
static int read_page(struct arena *arena, struct aws_client *client, const struct aws_ec2_search *search,
                     const char **ret_next, json_t *ret_addresses, struct err *err)
{
    struct aws_params params = AWS_PARAMS_INIT;
    struct aws_answer answer = {0};
    aws_param(&params, "Filter.1.Name", arena_join(arena, "tag:", search->tag_key, NULL));
    aws_param(&params, "Filter.1.Value.1", search->tag_value);
    aws_param(&params, "Filter.2.Name", "instance-state-name");
    aws_param(&params, "Filter.2.Value.1", "running");
    aws_param(&params, "MaxResults", PAGE);
    aws_param(&params, "NextToken", *ret_next);
    int rc = aws_call(client, AWS_EC2, "DescribeInstances", &params, 0, &answer, err);
    if (rc == OK) {
        aws_xml_texts(answer.xml, path_of(search->addr_type), ret_addresses);
        *ret_next = arena_strdup(arena, aws_xml_text(answer.xml, "nextToken"));
    }
    aws_answer_close(&answer);
    aws_params_close(&params);
    return rc;
}

int aws_ec2_addresses(const struct aws_ec2_search *search, int (*may_go)(void *arg), void *arg, json_t *ret_addresses,
                      struct err *err)
{
    struct arena arena;
    arena_init(&arena);
    const struct aws_keys none = {"", "", "", 0}, *keys = search->keys != NULL ? search->keys : &none;
    const char *endpoint =
        search->endpoint[0] != '\0' ? search->endpoint : aws_env(&arena, "AWS_ENDPOINT_URL_EC2", "AWS_ENDPOINT_URL");
    struct aws_account account = {.access_key = keys->access_key,
                                  .secret_key = keys->secret_key,
                                  .region = search->region,
                                  .ec2_endpoint = endpoint,
                                  .max_retries = 2,
                                  .host = HOST_UNRESTRICTED};
    struct aws_client *client = NULL;
    const char *next = "";
    int rc = account.region[0] != '\0' ? OK : find_region(&arena, &account.region, err);
    if (rc == OK)
        rc = aws_client_new(&account, may_go, arg, &client, err);
    if (rc == OK && keys->token[0] != '\0')
        aws_client_set_keys(client, keys->access_key, keys->secret_key, keys->token);
    for (int page = 0; rc == OK && page < PAGES_MAX && (page == 0 || next[0] != '\0'); page++)
        rc = read_page(&arena, client, search, &next, ret_addresses, err);
    aws_client_free(client);
    arena_close(&arena);
    return rc;
}
