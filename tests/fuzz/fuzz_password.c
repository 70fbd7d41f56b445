/* SPDX-License-Identifier: Apache-2.0 */
/* A password policy, which administrators write: one that passes the check gives passwords. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "core/records/policy/password.h"

int LLVMFuzzerInitialize(int *argc, char ***argv);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    (void)argc, (void)argv;
    json_setup();
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf password = BUF_INIT;
    struct err err = {0};
    char *text = strndup((const char *)data, size);
    if (password_policy_check(text, &err) == OK)
        assert(password_generate(text, &password, &err) == OK && password.len > 0);
    else
        assert(err.text[0] != '\0');
    buf_close(&password);
    free(text);
    return 0;
}
