/* SPDX-License-Identifier: Apache-2.0 */
/* page.h — writes the reference pages in GitHub's Markdown. Private to src/reference. */
#ifndef COFFER_REFERENCE_PAGE_H
#define COFFER_REFERENCE_PAGE_H

#include "base/buf.h"
#include "cli/cli.h"
#include "core/engine/engine.h"

/* Appends plain text on one line, escaping Markdown's special characters. */
void page_put_plain(struct buf *page, const char *text);
/* Appends Markdown, escaped for a table cell. */
void page_put_cell(struct buf *page, const char *markdown);

/* Each of these functions writes one page of the reference. */
void reference_commands(struct buf *page, const struct cli_foreign *foreign);
void reference_configuration(struct buf *page);
void reference_metrics(struct buf *page);
/* mount is a path such as "auth/aws/". manual is the relative link to the page that explains the engine. */
void reference_api(struct buf *page, const struct engine *engine, const char *mount, const char *manual);

#endif
