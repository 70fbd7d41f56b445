/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/lmdb/page.h"

static size_t node_size(const unsigned char *node, bool is_leaf)
{
    struct node_head head = node_head(node);
    size_t size = sizeof head + head.key_len;
    if (is_leaf)
        size += head.flags & NODE_BIG ? sizeof(uint64_t) : node_data(node).len;
    return (size + 1) & ~(size_t)1;
}

/* Of an even offset, in a set with one word for each 128 bytes. */
static uint64_t bit_of(size_t offset)
{
    return UINT64_C(1) << (offset / 2 % 64);
}

/*
 * LMDB keeps the nodes of a page without gaps from `upper` to its end. So a walk from node to node must meet each
 * offset and end at the page's end, and no bit of an offset, a length or the count can be wrong.
 */
const char *page_check(const unsigned char *page, size_t page_size, bool is_leaf)
{
    uint64_t offsets[PAGE_SIZE_MAX / 128];
    const struct page_head *head = page_head(page);
    if (head->lower < sizeof *head + sizeof(uint16_t) || head->lower % 2 != 0 || head->upper % 2 != 0 ||
        head->upper < head->lower || head->upper > page_size)
        return "its head";
    int n = page_node_count(page);
    memset(offsets, 0, page_size / 128 * sizeof offsets[0]);
    for (int i = 0; i < n; i++) {
        size_t at = page_node_offset(page, i);
        if (at % 2 != 0 || at + sizeof(struct node_head) > page_size)
            return "a node's place";
        offsets[at / 128] |= bit_of(at);
    }
    size_t at = head->upper;
    for (; at < page_size && (offsets[at / 128] & bit_of(at)); at += node_size(page + at, is_leaf))
        n--;
    return at == page_size && n == 0 ? NULL : "its nodes do not fill it";
}
