# SPDX-License-Identifier: Apache-2.0
"""Draws how many times more CPU time OpenBao needs for each request, as bars in an SVG."""
from xml.sax.saxutils import escape

WIDTH, LEFT, RIGHT = 860, 270, 170  # of all, of the names, and of the numbers behind the longest bar
BAR, ROW, TOP = 12, 32, 76          # heights: of a bar, of a pair with its distance, of what is above the first
INK, FAINT, SLOWER = "#24292f", "#6e7781", "#cf222e"
SERIES = (("without an audit device", "#1f6f8b"), ("with a file audit device", "#9cc5d3"))


def text(x, y, words, colour=INK, **style):
    rules = "".join(f' {name.replace("_", "-")}="{value}"' for name, value in style.items())
    return f'<text x="{x:.0f}" y="{y:.0f}" fill="{colour}"{rules}>{escape(words)}</text>'


def bar(y, ours, theirs, scale, colour):
    ratio = theirs / ours
    words = f"{ratio:.1f} × ({ours:,.0f} µs / {theirs:,.0f} µs)"
    return [f'<rect x="{LEFT}" y="{y}" width="{ratio * scale:.1f}" height="{BAR}" fill="{colour}"/>',
            text(LEFT + max(1, ratio) * scale + 6, y + BAR - 2, words, INK if ratio >= 1 else SLOWER, font_size=11)]


def legend():
    return [part for x, (name, colour) in zip((LEFT, LEFT + 200), SERIES)
            for part in (f'<rect x="{x}" y="33" width="11" height="11" fill="{colour}"/>', text(x + 16, 43, name))]


def draw(caption, rows):
    """rows: {name: [(our µs, their µs) for each of SERIES]}, drawn with the best ratio first. Returns the SVG's text."""
    scale = (WIDTH - LEFT - RIGHT) / max(theirs / ours for pairs in rows.values() for ours, theirs in pairs)
    y, parts = TOP, [text(LEFT, 22, caption, font_weight="bold"), *legend()]
    for name, pairs in sorted(rows.items(), key=lambda row: row[1][0][0] / row[1][0][1]):
        parts.append(text(LEFT - 10, y + BAR + 4, name, text_anchor="end"))
        for number, (pair, (_, colour)) in enumerate(zip(pairs, SERIES)):
            parts += bar(y + number * (BAR + 1), *pair, scale, colour)
        y += ROW
    parts += [f'<path d="M{LEFT + scale:.1f} {TOP - 6}V{y}" stroke="{INK}" stroke-dasharray="3 3"/>',
              text(LEFT + scale, TOP - 10, "1 ×: the same CPU time", FAINT, font_size=11)]
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{y}" viewBox="0 0 {WIDTH} {y}" '
                      'font-family="sans-serif" font-size="13">',
                      f'<rect width="{WIDTH}" height="{y}" fill="#ffffff"/>', *parts, "</svg>", ""])
