/* SPDX-License-Identifier: Apache-2.0 */
/*
 * page.h — what a page of an LMDB data file looks like.
 *
 * A page begins with its head. That of a branch or a leaf is followed by the offsets of its nodes, in the order of
 * their keys; the nodes fill the page from its end. Until page_check() has said that a page is sound, nothing else may
 * be asked of it but its head.
 */
#ifndef COFFER_STORAGE_LMDB_PAGE_H
#define COFFER_STORAGE_LMDB_PAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define PAGE_SIZE_MAX 32768u
#define PAGES_MAX     (UINT64_C(1) << 28) /* 1 TiB of 4 KiB */

enum { PAGE_BRANCH = 0x01, PAGE_LEAF = 0x02, PAGE_OVERFLOW = 0x04, PAGE_META = 0x08 };
enum { NODE_BIG = 0x01, NODE_DATABASE = 0x02 };
enum { DB_INTEGER_KEYS = 0x08 };

struct page_head {
    uint64_t number;
    uint16_t pad;
    uint16_t flags;
    uint16_t lower, upper; /* of an overflow page: together the number of pages */
};

struct node_head {
    uint16_t low, high; /* leaf: size of the data; branch: the low bits of the child's number */
    uint16_t flags;     /* branch: the highest bits of it */
    uint16_t key_len;
};

struct database {
    uint32_t pad; /* of the free list: the page size */
    uint16_t flags;
    uint16_t depth;
    uint64_t branches, leaves, overflows, entries;
    uint64_t root;
};

struct meta {
    uint32_t magic;
    uint32_t version;
    uint64_t address;
    uint64_t map_size;
    struct database free, main;
    uint64_t last_page;
    uint64_t txnid;
};

_Static_assert(sizeof(struct page_head) == 16 && sizeof(struct node_head) == 8 && sizeof(struct database) == 48 &&
                   sizeof(struct meta) == 136 && sizeof(size_t) == 8,
               "the layout is that of LMDB on 64 bits");

struct bytes {
    const unsigned char *data;
    size_t len;
};

/* Whether the nodes of a branch or a leaf are all within it, and without gap or overlap; NULL, or what is wrong. */
const char *page_check(const unsigned char *page, size_t page_size, bool is_leaf);

static inline const struct page_head *page_head(const unsigned char *page)
{
    return (const struct page_head *)page;
}

/* Of the first page of a large record: how many pages that takes. */
static inline uint32_t page_overflow_count(const unsigned char *page)
{
    uint32_t count;
    memcpy(&count, page + offsetof(struct page_head, lower), sizeof count);
    return count;
}

static inline int page_node_count(const unsigned char *page)
{
    return (int)((page_head(page)->lower - sizeof(struct page_head)) / sizeof(uint16_t));
}

static inline size_t page_node_offset(const unsigned char *page, int i)
{
    uint16_t offset;
    memcpy(&offset, page + sizeof(struct page_head) + (size_t)i * sizeof offset, sizeof offset);
    return offset;
}

static inline const unsigned char *page_node(const unsigned char *page, int i)
{
    return page + page_node_offset(page, i);
}

static inline struct node_head node_head(const unsigned char *node)
{
    struct node_head head;
    memcpy(&head, node, sizeof head);
    return head;
}

static inline struct bytes node_key(const unsigned char *node)
{
    return (struct bytes){node + sizeof(struct node_head), node_head(node).key_len};
}

/* Of a leaf's node: where its data begin, and how many there are; a large record's page stands there instead. */
static inline struct bytes node_data(const unsigned char *node)
{
    struct node_head head = node_head(node);
    return (struct bytes){node + sizeof head + head.key_len, (size_t)head.low | (size_t)head.high << 16};
}

/* Of a leaf's node with NODE_BIG: the first page of its data. */
static inline uint64_t node_overflow(const unsigned char *node)
{
    uint64_t number;
    memcpy(&number, node_data(node).data, sizeof number);
    return number;
}

/* Of a branch's node. */
static inline uint64_t node_child(const unsigned char *node)
{
    struct node_head head = node_head(node);
    return (uint64_t)head.low | (uint64_t)head.high << 16 | (uint64_t)head.flags << 32;
}

#endif
