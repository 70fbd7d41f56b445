/* SPDX-License-Identifier: Apache-2.0 */
#include "plugin_mount/well_known.h"

#include <string.h>

#define SECRETS(name) "https://github.com/hashicorp/vault-plugin-secrets-" name
#define AUTH(name)    "https://github.com/hashicorp/vault-plugin-auth-" name
#define OPENBAO(name) "https://github.com/openbao/" name

static const struct {
    enum engine_kind kind;
    const char *type, *source;
} plugins[] = {
    {ENGINE_SECRET, "ad", SECRETS("ad")},
    {ENGINE_SECRET, "alicloud", SECRETS("alicloud")},
    {ENGINE_SECRET, "azure", SECRETS("azure")},
    {ENGINE_SECRET, "consul", OPENBAO("openbao-plugins")},
    {ENGINE_SECRET, "gcp", SECRETS("gcp")},
    {ENGINE_SECRET, "gcpkms", SECRETS("gcpkms")},
    {ENGINE_SECRET, "kubernetes", SECRETS("kubernetes")},
    {ENGINE_SECRET, "ldap", SECRETS("openldap")},
    {ENGINE_SECRET, "mongodbatlas", SECRETS("mongodbatlas")},
    {ENGINE_SECRET, "nomad", OPENBAO("openbao-plugins")},
    {ENGINE_SECRET, "openldap", SECRETS("openldap")},
    {ENGINE_SECRET, "rabbitmq", OPENBAO("openbao")},
    {ENGINE_SECRET, "terraform", SECRETS("terraform")},
    {ENGINE_AUTH, "alicloud", AUTH("alicloud")},
    {ENGINE_AUTH, "azure", AUTH("azure")},
    {ENGINE_AUTH, "cf", AUTH("cf")},
    {ENGINE_AUTH, "gcp", AUTH("gcp")},
    {ENGINE_AUTH, "kerberos", AUTH("kerberos")},
    {ENGINE_AUTH, "oci", AUTH("oci")},
    {ENGINE_AUTH, "radius", OPENBAO("openbao-plugins")},
};

const char *well_known_source(enum engine_kind kind, const char *type)
{
    for (size_t i = 0; i < sizeof plugins / sizeof plugins[0]; i++)
        if (plugins[i].kind == kind && strcmp(plugins[i].type, type) == 0)
            return plugins[i].source;
    return NULL;
}
