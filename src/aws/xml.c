/* SPDX-License-Identifier: Apache-2.0 */
#include "aws/xml.h"

#include <expat.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"

#define DEPTH_MAX 64
#define NO_PARENT SIZE_MAX

/* In the order of their start tags, the root first. */
struct element {
    size_t parent;
    size_t name, text; /* where they lie in `words` */
    size_t name_len;
};

struct aws_xml {
    struct element *elements;
    size_t n, cap;
    size_t *sorted;   /* their numbers, by parent, name and number */
    struct buf words; /* each ends with a zero; the first one is empty */
};

static const char *word(const struct aws_xml *xml, size_t at)
{
    return (const char *)xml->words.data + at;
}

/* ---- The index, without which walking a list would take quadratic time ---- */

struct key {
    size_t parent;
    const char *name;
    size_t len;
};

static struct key key_of(const struct aws_xml *xml, size_t number)
{
    const struct element *element = &xml->elements[number];
    return (struct key){element->parent, word(xml, element->name), element->name_len};
}

static int compare_keys(struct key a, struct key b)
{
    if (a.parent != b.parent)
        return a.parent < b.parent ? -1 : 1;
    if (a.len != b.len)
        return a.len < b.len ? -1 : 1;
    return memcmp(a.name, b.name, a.len);
}

static int compare_elements(const void *a, const void *b, void *xml)
{
    size_t x = *(const size_t *)a, y = *(const size_t *)b;
    int order = compare_keys(key_of(xml, x), key_of(xml, y));
    return order != 0 ? order : (x > y) - (x < y);
}

static void build_index(struct aws_xml *xml)
{
    xml->sorted = must_have(calloc(xml->n, sizeof *xml->sorted));
    for (size_t i = 0; i < xml->n; i++)
        xml->sorted[i] = i;
    qsort_r(xml->sorted, xml->n, sizeof *xml->sorted, compare_elements, xml);
}

/* The first place in the index whose key is not below this one. */
static size_t lower_bound(const struct aws_xml *xml, struct key key)
{
    size_t low = 0, high = xml->n;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (compare_keys(key_of(xml, xml->sorted[middle]), key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* ---- Parsing ---- */

struct parse {
    XML_Parser parser;
    struct aws_xml *xml;
    size_t open[DEPTH_MAX]; /* the elements that have not ended */
    size_t depth;
    struct buf text; /* since the last tag */
    const char *refused;
};

static void refuse(struct parse *parse, const char *why)
{
    parse->refused = why;
    XML_StopParser(parse->parser, XML_FALSE);
}

static size_t keep(struct aws_xml *xml, const char *text)
{
    size_t at = xml->words.len;
    buf_put(&xml->words, text, strlen(text) + 1);
    return at;
}

static struct element *add_element(struct aws_xml *xml)
{
    if (xml->n == xml->cap) {
        xml->cap = xml->cap == 0 ? 32 : 2 * xml->cap;
        xml->elements = must_have(reallocarray(xml->elements, xml->cap, sizeof *xml->elements));
    }
    return &xml->elements[xml->n++];
}

static void on_start(void *arg, const char *name, const char **attributes)
{
    struct parse *parse = arg;
    (void)attributes;
    if (parse->depth == DEPTH_MAX) {
        refuse(parse, "is nested too deep");
        return;
    }
    const char *colon = strrchr(name, ':');
    name = colon != NULL ? colon + 1 : name;
    *add_element(parse->xml) = (struct element){.parent = parse->depth > 0 ? parse->open[parse->depth - 1] : NO_PARENT,
                                                .name = keep(parse->xml, name),
                                                .name_len = strlen(name)};
    parse->open[parse->depth++] = parse->xml->n - 1;
    buf_clear(&parse->text);
}

/* What stands between the tags of an element that has others in it is layout. */
static void on_end(void *arg, const char *name)
{
    struct parse *parse = arg;
    (void)name;
    if (parse->refused != NULL) /* <a/> ends even then */
        return;
    size_t ended = parse->open[--parse->depth];
    if (ended == parse->xml->n - 1 && parse->text.len > 0)
        parse->xml->elements[ended].text = keep(parse->xml, buf_str(&parse->text));
    buf_clear(&parse->text);
}

static void on_text(void *arg, const char *text, int len)
{
    struct parse *parse = arg;
    buf_put(&parse->text, text, (size_t)len);
}

/* AWS sends no DTD; without one there is no entity to expand. */
static void on_doctype(void *arg, const char *name, const char *system_id, const char *public_id, int has_subset)
{
    (void)name;
    (void)system_id;
    (void)public_id;
    (void)has_subset;
    refuse(arg, "has a document type, which AWS never sends");
}

static struct aws_xml *xml_new(void)
{
    struct aws_xml *xml = must_have(calloc(1, sizeof *xml));
    keep(xml, "");
    return xml;
}

int aws_xml_parse(const void *text, size_t len, struct aws_xml **ret_xml, struct err *err)
{
    if (len > AWS_XML_MAX)
        return err_set(err, ERR_UPSTREAM, "the response is larger than %u bytes", AWS_XML_MAX);
    struct parse parse = {.parser = must_have(XML_ParserCreate(NULL)), .xml = xml_new()};
    XML_SetUserData(parse.parser, &parse);
    XML_SetElementHandler(parse.parser, on_start, on_end);
    XML_SetCharacterDataHandler(parse.parser, on_text);
    XML_SetStartDoctypeDeclHandler(parse.parser, on_doctype);
    bool is_whole = XML_Parse(parse.parser, text, (int)len, true) == XML_STATUS_OK;
    XML_ParserFree(parse.parser);
    buf_close(&parse.text);
    if (is_whole) {
        build_index(parse.xml);
        *ret_xml = parse.xml;
        return OK;
    }
    aws_xml_free(parse.xml);
    return err_set(err, ERR_UPSTREAM, "the answer %s", parse.refused != NULL ? parse.refused : "is not XML");
}

void aws_xml_free(struct aws_xml *xml)
{
    if (xml == NULL)
        return;
    buf_close(&xml->words);
    free(xml->sorted);
    free(xml->elements);
    free(xml);
}

/* ---- Reading ---- */

/* The nth child of that name, or NULL. The parent may be NULL, and then has none. */
static const struct element *child_called(const struct aws_xml *xml, const struct element *parent, const char *name,
                                          size_t len, size_t nth)
{
    if (parent == NULL)
        return NULL;
    const struct key key = {(size_t)(parent - xml->elements), name, len};
    size_t first = lower_bound(xml, key);
    if (nth >= xml->n - first || compare_keys(key_of(xml, xml->sorted[first + nth]), key) != 0)
        return NULL;
    return &xml->elements[xml->sorted[first + nth]];
}

static const struct element *element_at(const struct aws_xml *xml, const char *path)
{
    const struct element *element = xml->elements;
    while (element != NULL && *path != '\0') {
        size_t len = strcspn(path, "/");
        element = child_called(xml, element, path, len, 0);
        path += len + (path[len] == '/');
    }
    return element;
}

static const char *text_of(const struct aws_xml *xml, const struct element *element)
{
    return element != NULL ? word(xml, element->text) : "";
}

const char *aws_xml_text(const struct aws_xml *xml, const char *path)
{
    return text_of(xml, element_at(xml, path));
}

/* Its name is the path's last step, and the rest leads to its parent. */
static bool lies_at(const struct aws_xml *xml, const struct element *element, const char *path)
{
    size_t end = strlen(path);
    for (; element->parent != NO_PARENT && end > 0; element = &xml->elements[element->parent]) {
        size_t begin = end;
        const char *name = word(xml, element->name);
        while (begin > 0 && path[begin - 1] != '/')
            begin--;
        if (strlen(name) != end - begin || strncmp(name, path + begin, end - begin) != 0)
            return false;
        end = begin > 0 ? begin - 1 : 0;
    }
    return element->parent == NO_PARENT && end == 0;
}

void aws_xml_texts(const struct aws_xml *xml, const char *path, json_t *ret)
{
    for (size_t i = 0; i < xml->n; i++) {
        if (lies_at(xml, &xml->elements[i], path))
            json_array_append_new(ret, json_string(text_of(xml, &xml->elements[i])));
    }
}

const char *aws_xml_only_text(const struct aws_xml *xml, const char *path)
{
    const struct element *element = xml->elements;
    size_t len = strcspn(path, "/");
    const char *root = word(xml, element->name);
    if (strlen(root) != len || strncmp(root, path, len) != 0)
        return NULL;
    while (path[len] == '/') {
        path += len + 1;
        len = strcspn(path, "/");
        if (child_called(xml, element, path, len, 1) != NULL)
            return NULL;
        element = child_called(xml, element, path, len, 0);
        if (element == NULL)
            return NULL;
    }
    return text_of(xml, element);
}

const char *aws_xml_member(const struct aws_xml *xml, const char *list, size_t i, const char *name)
{
    const struct element *member = child_called(xml, element_at(xml, list), "member", strlen("member"), i);
    if (member == NULL)
        return NULL;
    return text_of(xml, name != NULL ? child_called(xml, member, name, strlen(name), 0) : member);
}
