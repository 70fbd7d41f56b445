/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/lmdb/check.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "storage/lmdb/check_private.h"
#include "storage/lmdb/direct_read.h"

#define READ_RETRIES 60 /* one each second */

int check_damaged(const struct check *check, uint64_t page, const char *what)
{
    return err_set(check->err, ERR_CORRUPT, "%s is damaged: page %llu: %s", check->path, (unsigned long long)page,
                   what);
}

int check_read(const struct check *check, uint64_t offset, void *ret, size_t size)
{
    int code = (check->is_direct ? direct_read : buffered_read)(check->fd, offset, ret, size);
    /* A partial check goes on while the node serves, and cannot be resumed after an error: so wait for the disk. */
    for (int i = 0; check->is_partial && direct_read_is_lost(code) && i < READ_RETRIES; i++) {
        sleep(1);
        code = buffered_read(check->fd, offset, ret, size);
    }
    if (code == 0)
        return OK;
    if (code == DIRECT_READ_SHORT)
        return err_set(check->err, ERR_CORRUPT, "%s is damaged: it ends too early", check->path);
    return err_set(check->err, check->is_direct && !direct_read_is_lost(code) ? ERR_UNAVAILABLE : ERR_IO,
                   "cannot read %s: %s", check->path, strerror(code));
}

/* Notes that a run of pages is used (or free): each may be so once. */
int check_claim_pages(struct check *check, uint64_t first, uint64_t n)
{
    if (first < 2 || n > check->pages || first > check->pages - n)
        return check_damaged(check, first, "there is no such page");
    for (uint64_t page = first; page < first + n; page++) {
        unsigned char bit = (unsigned char)(1u << (page % 8));
        if (check->used[page / 8] & bit)
            return check_damaged(check, page, "it is used twice");
        check->used[page / 8] |= bit;
    }
    return OK;
}

/* ---- Keys ---- */

int tree_compare(const struct tree *tree, struct bytes a, struct bytes b)
{
    if (tree->claim->flags & DB_INTEGER_KEYS) {
        uint64_t x = 0, y = 0;
        memcpy(&x, a.data, a.len < sizeof x ? a.len : sizeof x);
        memcpy(&y, b.data, b.len < sizeof y ? b.len : sizeof y);
        return x < y ? -1 : x > y;
    }
    int order = memcmp(a.data, b.data, a.len < b.len ? a.len : b.len);
    return order != 0 ? order : a.len < b.len ? -1 : a.len > b.len;
}

/* Keys ascend and lie within [low, high); one without data is no bound. A branch's first key means nothing. */
static bool keys_in_order(const struct tree *tree, const unsigned char *page, bool is_leaf, struct bytes low,
                          struct bytes high)
{
    int n = page_node_count(page);
    struct bytes last = low;
    for (int i = is_leaf ? 0 : 1; i < n; i++) {
        struct bytes key = node_key(page_node(page, i));
        int order = last.data != NULL ? tree_compare(tree, last, key) : -1;
        if (order > 0 || (order == 0 && last.data != low.data))
            return false;
        last = key;
    }
    return high.data == NULL || last.data == NULL || last.data == low.data || tree_compare(tree, last, high) < 0;
}

/* ---- Records ---- */

static int read_overflow(struct tree *tree, uint64_t number, size_t len, const unsigned char **ret_data)
{
    struct check *check = tree->check;
    struct page_head head;
    uint32_t n;
    if (number >= check->pages)
        return check_damaged(check, number, "there is no such page");
    int rc = check_read(check, number * check->page_size, &head, sizeof head);
    if (rc != OK)
        return rc;
    memcpy(&n, &head.lower, sizeof n);
    if (head.number != number || head.flags != PAGE_OVERFLOW || n < (sizeof head + len - 1) / check->page_size + 1 ||
        number * check->page_size + sizeof head + len > check->file_size)
        return check_damaged(check, number, "the head of a large record");
    rc = check_claim_pages(check, number, n);
    if (rc != OK)
        return rc;
    tree->found.overflows += n;
    buf_clear(&check->overflow);
    buf_reserve(&check->overflow, len);
    *ret_data = check->overflow.data;
    return check_read(check, number * check->page_size + sizeof head, check->overflow.data, len);
}

/* A record of the free list: a transaction's id, and the pages that it gave back, highest first. */
static int check_free_record(struct tree *tree, uint64_t page, struct bytes key, struct bytes data)
{
    struct check *check = tree->check;
    uint64_t txnid, count, last = UINT64_MAX;
    if (key.len != sizeof txnid || data.len < sizeof count || data.len % sizeof count != 0)
        return check_damaged(check, page, "the free list");
    memcpy(&txnid, key.data, sizeof txnid);
    memcpy(&count, data.data, sizeof count);
    if (txnid == 0 || txnid > check->txnid || count > data.len / sizeof count - 1)
        return check_damaged(check, page, "the free list");
    for (uint64_t i = 1; i <= count; i++) {
        uint64_t number;
        memcpy(&number, data.data + i * sizeof number, sizeof number);
        if (number >= last)
            return check_damaged(check, page, "the free list is out of order");
        int rc = check_claim_pages(check, number, 1);
        if (rc != OK)
            return rc;
        last = number;
    }
    return OK;
}

static int note_database(struct tree *tree, uint64_t page, struct bytes key, struct bytes data)
{
    struct check *check = tree->check;
    if (tree->name == NULL || *tree->name != '\0' || key.len > NAME_MAX_LEN || data.len != sizeof(struct database) ||
        check->n_named == DATABASES_MAX)
        return check_damaged(check, page, "a database's record");
    struct named *named = &check->named[check->n_named++];
    memcpy(named->name, key.data, key.len);
    named->name[key.len] = '\0';
    memcpy(&named->database, data.data, sizeof named->database);
    return OK;
}

int tree_check_record(struct tree *tree, uint64_t page, const unsigned char *node)
{
    struct check *check = tree->check;
    unsigned flags = node_head(node).flags;
    struct bytes key = node_key(node), data = node_data(node);
    if (key.len == 0 || (flags != 0 && flags != NODE_BIG && flags != NODE_DATABASE))
        return check_damaged(check, page, "a record's head");
    if (flags == NODE_BIG) {
        int rc = read_overflow(tree, node_overflow(node), data.len, &data.data);
        if (rc != OK)
            return rc;
    }
    if (tree->name == NULL)
        return flags == NODE_DATABASE ? check_damaged(check, page, "a record's head")
                                      : check_free_record(tree, page, key, data);
    if (flags == NODE_DATABASE)
        return note_database(tree, page, key, data);
    struct lmdb_record record = {
        tree->name, key.data, key.len, data.data, data.len, check->txnid, check->is_previous,
    };
    return check->visit(check->arg, &record);
}

/* ---- Trees ---- */

static int check_records(struct tree *tree, uint64_t number, const unsigned char *page)
{
    int rc = OK, n = page_node_count(page);
    tree->found.leaves++;
    tree->found.entries += (uint64_t)n;
    for (int i = 0; i < n && rc == OK; i++)
        rc = tree_check_record(tree, number, page_node(page, i));
    return rc;
}

/* Reads a branch or a leaf into its level's room, if it is what it should be there. `level` counts from the root, 0. */
int tree_load_page(struct tree *tree, uint64_t number, int level, struct bytes low, struct bytes high)
{
    struct check *check = tree->check;
    unsigned char *page = tree->levels[level];
    bool is_leaf = level == tree->claim->depth - 1;
    int rc = check_read(check, number * check->page_size, page, check->page_size);
    if (rc != OK)
        return rc;
    if (page_head(page)->number != number || page_head(page)->flags != (is_leaf ? PAGE_LEAF : PAGE_BRANCH))
        return check_damaged(check, number, "its number or kind");
    const char *wrong = page_check(page, check->page_size, is_leaf);
    if (wrong != NULL)
        return check_damaged(check, number, wrong);
    if (!keys_in_order(tree, page, is_leaf, low, high))
        return check_damaged(check, number, "its keys are out of order");
    return OK;
}

int tree_check_leaf(struct tree *tree, uint64_t number, struct bytes low, struct bytes high)
{
    int level = tree->claim->depth - 1;
    int rc = tree_load_page(tree, number, level, low, high);
    return rc == OK ? check_records(tree, number, tree->levels[level]) : rc;
}

void tree_child(const unsigned char *page, int i, struct bytes *low, struct bytes *high, uint64_t *ret_number)
{
    *ret_number = node_child(page_node(page, i));
    if (i + 1 < page_node_count(page))
        *high = node_key(page_node(page, i + 1));
    if (i > 0)
        *low = node_key(page_node(page, i));
}

/* Walks the page and what is below it. */
static int check_page(struct tree *tree, uint64_t number, int level, struct bytes low, struct bytes high)
{
    int rc = check_claim_pages(tree->check, number, 1);
    if (rc != OK)
        return rc;
    if (level == tree->claim->depth - 1)
        return tree->is_for_later ? OK : tree_check_leaf(tree, number, low, high);
    rc = tree_load_page(tree, number, level, low, high);
    if (rc != OK)
        return rc;
    const unsigned char *page = tree->levels[level];
    tree->found.branches++;
    for (int i = 0; i < page_node_count(page) && rc == OK; i++) {
        struct bytes from = low, to = high;
        uint64_t child;
        tree_child(page, i, &from, &to, &child);
        rc = check_page(tree, child, level + 1, from, to);
    }
    return rc;
}

int tree_open(struct tree *tree)
{
    const struct database *claim = tree->claim;
    if (claim->root == NO_PAGE)
        return claim->depth == 0 ? OK : check_damaged(tree->check, 0, "a tree without a root has a depth");
    if (claim->depth == 0 || claim->depth > DEPTH_MAX)
        return check_damaged(tree->check, claim->root, "its tree's depth");
    for (int i = 0; i < claim->depth; i++) {
        tree->levels[i] = must_have(malloc(tree->check->page_size));
    }
    return OK;
}

void tree_close(struct tree *tree)
{
    for (int i = 0; i < DEPTH_MAX; i++)
        free(tree->levels[i]);
}

int tree_compare_totals(const struct tree *tree)
{
    const struct database *claim = tree->claim, *found = &tree->found;
    if (found->branches == claim->branches &&
        (tree->is_for_later ||
         (found->leaves == claim->leaves && found->overflows == claim->overflows && found->entries == claim->entries)))
        return OK;
    return check_damaged(tree->check, claim->root, "its tree does not hold what it should");
}

/* A leaf that is the root is not worth waiting for. */
int check_tree(struct check *check, const char *name, const struct database *claim)
{
    struct tree tree = {.check = check, .name = name, .claim = claim};
    tree.is_for_later = check->is_partial && name != NULL && *name != '\0' && claim->depth > 1;
    struct bytes none = {0};
    int rc = tree_open(&tree);
    if (rc == OK && claim->root != NO_PAGE)
        rc = check_page(&tree, claim->root, 0, none, none);
    if (rc == OK)
        rc = tree_compare_totals(&tree);
    tree_close(&tree);
    return rc;
}

/* ---- The whole ---- */

int check_own_trees(struct check *check, const struct meta *meta)
{
    int rc = check_tree(check, "", &meta->main);
    return rc == OK ? check_tree(check, NULL, &meta->free) : rc;
}

static int check_newest(struct check *check, const struct meta *meta)
{
    int rc = check_own_trees(check, meta);
    for (int i = 0; i < check->n_named && rc == OK; i++) {
        struct database *claim = &check->named[i].database;
        rc = claim->pad == 0 && (claim->flags & ~DB_INTEGER_KEYS) == 0 ? check_tree(check, check->named[i].name, claim)
                                                                       : check_damaged(check, 0, "a database's kind");
    }
    return rc;
}

/* Shows what can be read of it; see the header for why. */
static void show_previous(struct check *check, const struct meta *meta)
{
    struct check previous = *check;
    previous.pages = meta->last_page + 1; /* if it is the newer one in truth, these may be more */
    previous.used = must_have(calloc(previous.pages / 8 + 1, 1));
    previous.n_named = 0;
    previous.txnid = meta->txnid;
    previous.is_previous = true;
    previous.err = NULL;
    (void)!check_tree(&previous, "", &meta->main);
    check->overflow = previous.overflow;
    free(previous.used);
}

void check_make_room(struct check *check)
{
    check->used = must_have(calloc(check->pages / 8 + 1, 1));
}

static int check_file(struct check *check, uint64_t *ret_txnid)
{
    struct meta newest, previous;
    int rc = check_metas(check, &newest, &previous);
    if (rc != OK)
        return rc;
    check->pages = newest.last_page + 1;
    check->txnid = newest.txnid;
    check_make_room(check);
    rc = check_newest(check, &newest);
    if (rc != OK)
        return rc;
    show_previous(check, &previous);
    *ret_txnid = newest.txnid;
    return OK;
}

int check_open(struct check *check, uint64_t *ret_txnid)
{
    struct stat info;
    check->fd = open(check->path, O_RDONLY | O_CLOEXEC);
    if (check->fd < 0)
        return err_set(check->err, errno == ENOENT ? ERR_NOTFOUND : ERR_IO, "cannot open %s: %s", check->path,
                       strerror(errno));
    check->file_size = fstat(check->fd, &info) == 0 ? (uint64_t)info.st_size : 0;
    if (!check->is_partial)
        posix_fadvise(check->fd, 0, 0, POSIX_FADV_WILLNEED); /* the pages of a tree lie scattered */
    return check_file(check, ret_txnid);
}

void check_close(struct check *check)
{
    if (check->fd >= 0)
        close(check->fd);
    free(check->used);
    buf_close(&check->overflow);
}

int lmdb_check(const char *path, int (*visit)(void *arg, const struct lmdb_record *record), void *arg,
               uint64_t *ret_txnid, struct err *err)
{
    struct check check = {.path = path, .visit = visit, .arg = arg, .err = err};
    int rc = check_open(&check, ret_txnid);
    check_close(&check);
    return rc;
}
