/* SPDX-License-Identifier: Apache-2.0 */
/* meta.c — the two meta pages, which say what else is in the file. */
#include <string.h>

#include "storage/lmdb/check_private.h"

#define MAGIC    0xBEEFC0DEu
#define VERSION  1
#define PAGE_MIN 512u

static bool is_power_of_two(uint64_t n)
{
    return n != 0 && (n & (n - 1)) == 0;
}

static bool all_zero(const unsigned char *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++)
        if (bytes[i] != 0)
            return false;
    return true;
}

/* The page at `offset` must be the i-th meta page, with nothing in it but what LMDB puts there. */
static int read_meta(struct check *check, uint64_t i, size_t page_size, struct meta *ret)
{
    unsigned char page[PAGE_SIZE_MAX];
    int rc = check_read(check, i * page_size, page, page_size);
    if (rc != OK)
        return rc;
    const struct page_head *head = page_head(page);
    size_t end = sizeof *head + sizeof *ret;
    memcpy(ret, page + sizeof *head, sizeof *ret);
    if (head->number != i || head->pad != 0 || head->flags != PAGE_META || head->lower != 0 || head->upper != 0 ||
        !all_zero(page + end, page_size - end))
        return check_damaged(check, i, "the head of a meta page");
    if (ret->magic != MAGIC || ret->version != VERSION || ret->address != 0)
        return check_damaged(check, i, "a meta page of another format");
    if (ret->free.pad != page_size || ret->free.flags != DB_INTEGER_KEYS || ret->main.pad != 0 || ret->main.flags != 0)
        return check_damaged(check, i, "a meta page's databases");
    if (!is_power_of_two(ret->map_size) || ret->last_page >= PAGES_MAX)
        return check_damaged(check, i, "a meta page's sizes");
    return OK;
}

static int read_page_size(const struct check *check, size_t *ret_size)
{
    struct meta meta;
    int rc = check_read(check, sizeof(struct page_head), &meta, sizeof meta);
    if (rc != OK)
        return rc;
    if (!is_power_of_two(meta.free.pad) || meta.free.pad < PAGE_MIN || meta.free.pad > PAGE_SIZE_MAX)
        return check_damaged(check, 0, "the page size");
    *ret_size = meta.free.pad;
    return OK;
}

/*
 * Transactions take turns in writing the two meta pages, and one ends before the next begins: so page i has an id
 * with that parity (in a new file: none), and the ids differ by one. That holds after a crash, too.
 */
int check_metas(struct check *check, struct meta *ret_newest, struct meta *ret_previous)
{
    struct meta metas[2];
    int rc = read_page_size(check, &check->page_size);
    for (uint64_t i = 0; i < 2 && rc == OK; i++)
        rc = read_meta(check, i, check->page_size, &metas[i]);
    if (rc != OK)
        return rc;
    bool is_new = metas[0].txnid == 0 && metas[1].txnid == 0;
    uint64_t newest = metas[1].txnid > metas[0].txnid;
    if (!is_new && (metas[0].txnid % 2 != 0 || metas[newest].txnid - metas[!newest].txnid != 1))
        return check_damaged(check, newest, "the order of the meta pages");
    *ret_newest = metas[newest];
    *ret_previous = metas[!newest];
    return OK;
}
