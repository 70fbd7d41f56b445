/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/lmdb/salvage.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "storage/lmdb/check_private.h"

struct walk {
    struct tree tree;
    const struct lmdb_salvage *visitor;
    bool has_skipped_pages;
};

static bool is_within(const struct tree *tree, struct bytes key, struct bytes low, struct bytes high)
{
    return (low.data == NULL || tree_compare(tree, low, key) <= 0) &&
           (high.data == NULL || tree_compare(tree, key, high) < 0);
}

/* Unlike tree_check_leaf(), one wrong key does not cost the whole page. */
static bool walk_leaf(struct walk *walk, uint64_t number, struct bytes low, struct bytes high)
{
    struct tree *tree = &walk->tree;
    size_t size = tree->check->page_size;
    unsigned char *page = tree->levels[tree->claim->depth - 1];
    if (check_read(tree->check, number * size, page, size) != OK || page_head(page)->number != number ||
        page_head(page)->flags != PAGE_LEAF || page_check(page, size, true) != NULL)
        return false;
    for (int i = 0; i < page_node_count(page); i++, tree->found.entries++) {
        struct bytes key = node_key(page_node(page, i));
        if (!is_within(tree, key, low, high) || tree_check_record(tree, number, page_node(page, i)) != OK)
            walk->visitor->skip(walk->visitor->arg, key.data, key.len);
    }
    return true;
}

static void walk_page(struct walk *walk, uint64_t number, int level, struct bytes low, struct bytes high)
{
    struct tree *tree = &walk->tree;
    bool is_leaf = level == tree->claim->depth - 1;
    if (check_claim_pages(tree->check, number, 1) != OK ||
        !(is_leaf ? walk_leaf(walk, number, low, high) : tree_load_page(tree, number, level, low, high) == OK)) {
        walk->has_skipped_pages = true;
        walk->visitor->skip(walk->visitor->arg, NULL, 0);
        return;
    }
    for (int i = 0; !is_leaf && i < page_node_count(tree->levels[level]); i++) {
        struct bytes from = low, to = high;
        uint64_t child;
        tree_child(tree->levels[level], i, &from, &to, &child);
        walk_page(walk, child, level + 1, from, to);
    }
}

/* Whether every record is accounted for. */
static bool walk_database(struct check *check, const struct named *named, const struct lmdb_salvage *visitor)
{
    struct walk walk = {.tree = {.check = check, .name = named->name, .claim = &named->database}, .visitor = visitor};
    const struct bytes none = {0};
    bool is_open = tree_open(&walk.tree) == OK;
    if (is_open && named->database.root != NO_PAGE)
        walk_page(&walk, named->database.root, 0, none, none);
    tree_close(&walk.tree);
    return is_open && (walk.has_skipped_pages || walk.tree.found.entries == named->database.entries);
}

static int walk_file(struct check *check, const char *database, const struct lmdb_salvage *visitor,
                     bool *ret_is_certain)
{
    struct meta newest, previous;
    int rc = check_metas(check, &newest, &previous);
    if (rc != OK)
        return rc;
    check->pages = newest.last_page + 1;
    check->txnid = newest.txnid;
    check_make_room(check);
    if ((rc = check_tree(check, "", &newest.main)) != OK)
        return rc;
    check->err = NULL;
    bool knows_free_pages = check_tree(check, NULL, &newest.free) == OK;
    *ret_is_certain = false;
    for (int i = 0; database != NULL && i < check->n_named; i++)
        if (strcmp(check->named[i].name, database) == 0)
            *ret_is_certain = walk_database(check, &check->named[i], visitor) && knows_free_pages;
    return OK;
}

int lmdb_salvage(const char *path, const char *database, const struct lmdb_salvage *visitor, bool *ret_is_certain,
                 struct err *err)
{
    struct stat info;
    struct check check = {
        .path = path, .fd = open(path, O_RDONLY | O_CLOEXEC), .visit = visitor->visit, .arg = visitor->arg, .err = err};
    if (check.fd < 0)
        return err_set(err, ERR_IO, "cannot open %s: %m", path);
    check.file_size = fstat(check.fd, &info) == 0 ? (uint64_t)info.st_size : 0;
    int rc = walk_file(&check, database, visitor, ret_is_certain);
    check_close(&check);
    return rc;
}
