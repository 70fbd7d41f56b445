/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the walk through a stored certificate: whatever it accepts, OpenSSL must decode to the same summary. */
#include <assert.h>
#include <stdint.h>

#include "tests/unit/secrets/summary_check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    assert(compare_summaries(data, size, NULL) != WALK_DIFFERS);
    return 0;
}
