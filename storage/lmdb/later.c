/* SPDX-License-Identifier: Apache-2.0 */
/* later.c — the leaves that were left out when a large file was opened, a group of them at a time. */
#include <stdlib.h>
#include <string.h>

#include "storage/lmdb/check_private.h"

/* The leaves that hang from one page. */
struct group {
    uint64_t page;
    struct lmdb_bound low;
    bool is_checked;
};

/* Every lookup asks for its group, so the groups are kept in memory: about 400 KB for each GB of the file. */
struct table {
    struct tree tree;
    struct group *groups; /* in key order */
    size_t n_groups;
};

struct lmdb_later {
    struct check check;
    char *path;
    struct table tables[DATABASES_MAX];
    int n_tables;
};

/* ---- Listing the groups ---- */

static int group_level(const struct tree *tree)
{
    return tree->claim->depth - 2;
}

static int add_group(struct table *table, uint64_t page, struct bytes low)
{
    if (low.len > LMDB_BOUND_MAX)
        return check_damaged(table->tree.check, page, "the length of a key");
    if (table->n_groups == table->tree.claim->branches)
        return check_damaged(table->tree.check, page, "its tree does not hold what it should");
    struct group *group = &table->groups[table->n_groups++];
    *group = (struct group){.page = page, .low.len = low.len};
    if (low.len > 0)
        memcpy(group->low.key, low.data, low.len);
    return OK;
}

static int list_groups(struct table *table, uint64_t number, int level, struct bytes low, struct bytes high)
{
    if (level == group_level(&table->tree))
        return add_group(table, number, low);
    int rc = tree_load_page(&table->tree, number, level, low, high);
    const unsigned char *page = table->tree.levels[level];
    for (int i = 0; rc == OK && i < page_node_count(page); i++) {
        struct bytes from = low, to = high;
        uint64_t child;
        tree_child(page, i, &from, &to, &child);
        rc = list_groups(table, child, level + 1, from, to);
    }
    return rc;
}

/* check_open() has verified the number of branch pages. */
static int open_table(struct table *table, struct check *check, const struct named *named)
{
    const struct database *claim = &named->database;
    const struct bytes none = {0};
    table->tree = (struct tree){.check = check, .name = named->name, .claim = claim, .found.branches = claim->branches};
    table->groups = must_have(calloc(claim->branches, sizeof *table->groups));
    int rc = tree_open(&table->tree);
    return rc == OK ? list_groups(table, claim->root, 0, none, none) : rc;
}

int lmdb_check_partly(const char *path, int (*visit)(void *arg, const struct lmdb_record *record), void *arg,
                      uint64_t *ret_txnid, struct lmdb_later **ret_later, struct err *err)
{
    struct lmdb_later *later = must_have(calloc(1, sizeof *later));
    later->path = must_have(strdup(path));
    later->check = (struct check){.path = later->path, .visit = visit, .arg = arg, .err = err, .is_partial = true};
    int rc = check_open(&later->check, ret_txnid);
    for (int i = 0; i < later->check.n_named && rc == OK; i++)
        if (later->check.named[i].database.depth > 1) /* a single leaf is already checked */
            rc = open_table(&later->tables[later->n_tables++], &later->check, &later->check.named[i]);
    if (rc != OK) {
        lmdb_later_free(later);
        return rc;
    }
    *ret_later = later;
    return OK;
}

void lmdb_later_free(struct lmdb_later *later)
{
    if (later == NULL)
        return;
    for (int i = 0; i < later->n_tables; i++) {
        tree_close(&later->tables[i].tree);
        free(later->tables[i].groups);
    }
    check_close(&later->check);
    free(later->path);
    free(later);
}

/* ---- Checking a group ---- */

/* The last group that begins at or before the key; with `before`, strictly before it. */
static size_t find_group(const struct table *table, const struct lmdb_bound *key, bool before)
{
    size_t first = 0, end = table->n_groups;
    while (end - first > 1) {
        size_t middle = first + (end - first) / 2;
        const struct lmdb_bound *low = &table->groups[middle].low;
        int order = tree_compare(&table->tree, (struct bytes){low->key, low->len}, (struct bytes){key->key, key->len});
        if (order < 0 || (order == 0 && !before))
            first = middle;
        else
            end = middle;
    }
    return first;
}

static struct bytes bound_bytes(const struct lmdb_bound *bound)
{
    return (struct bytes){bound->len > 0 ? bound->key : NULL, bound->len};
}

static int check_group(struct tree *tree, struct group *group, const struct lmdb_bound *next)
{
    const struct bytes low = bound_bytes(&group->low), high = bound_bytes(next);
    int rc = tree_load_page(tree, group->page, group_level(tree), low, high);
    const unsigned char *page = tree->levels[group_level(tree)];
    for (int i = 0; rc == OK && i < page_node_count(page); i++) {
        struct bytes from = low, to = high;
        uint64_t leaf;
        tree_child(page, i, &from, &to, &leaf);
        rc = tree_check_leaf(tree, leaf, from, to);
    }
    group->is_checked = rc == OK;
    return rc;
}

static struct table *find_table(struct lmdb_later *later, const char *database)
{
    for (int i = 0; i < later->n_tables; i++)
        if (strcmp(later->tables[i].tree.name, database) == 0)
            return &later->tables[i];
    return NULL;
}

int lmdb_later_check(struct lmdb_later *later, const char *database, const struct lmdb_bound *key, bool before,
                     struct lmdb_bound *ret_low, struct lmdb_bound *ret_high, struct err *err)
{
    struct table *table = find_table(later, database);
    ret_low->len = ret_high->len = 0;
    if (table == NULL)
        return OK;
    later->check.err = err;
    size_t i = find_group(table, key, before);
    struct group *group = &table->groups[i];
    const struct lmdb_bound high = i + 1 < table->n_groups ? group[1].low : (struct lmdb_bound){.len = 0};
    int rc = group->is_checked ? OK : check_group(&table->tree, group, &high);
    if (rc != OK)
        return rc;
    *ret_low = group->low;
    *ret_high = high;
    return OK;
}

int lmdb_later_end(struct lmdb_later *later, struct err *err)
{
    int rc = OK;
    later->check.err = err;
    for (int i = 0; i < later->n_tables && rc == OK; i++)
        rc = tree_compare_totals(&later->tables[i].tree);
    return rc;
}
