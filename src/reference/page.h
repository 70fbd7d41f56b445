/* SPDX-License-Identifier: Apache-2.0 */
/* page.h — one page after the other, in GitHub's Markdown. Private to src/reference. */
#ifndef COFFER_REFERENCE_PAGE_H
#define COFFER_REFERENCE_PAGE_H

#include "base/buf.h"
#include "cli/cli.h"
#include "core/engine/engine.h"

/* Plain text, in which no character means anything to Markdown; on one line. */
void page_put_plain(struct buf *page, const char *text);
/* Markdown, in the cell of a table. */
void page_put_cell(struct buf *page, const char *markdown);

/* Each writes a page. */
void reference_commands(struct buf *page, const struct cli_foreign *foreign);
void reference_configuration(struct buf *page);
void reference_metrics(struct buf *page);
void reference_upgrades(struct buf *page);
/* mount: "auth/aws/"; manual: the page that explains the engine, as seen from here. */
void reference_api(struct buf *page, const struct engine *engine, const char *mount, const char *manual);

#endif
