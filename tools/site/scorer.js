// SPDX-License-Identifier: BSL-1.0
// Sphinx's default weights. score() adjusts them.
var Scorer = {
  objNameMatch: 11,
  objPartialMatch: 6,
  objPrio: { 0: 15, 1: 5, 2: -5 },
  objPrioDefault: 0,
  title: 15,
  partialTitle: 7,
  term: 5,
  partialTerm: 2,

  score([page, , , description, score, , kind]) {
    if (description?.includes(" parameter, in ")) return 0;
    // An index entry, such as G-Set, has 100 if it is the whole query. "set" alone does not ask for it.
    if (kind === "index" && score < 100) return score / 10;
    const query = new URLSearchParams(location.search).get("q").trim().toLowerCase();
    const { alltitles, docnames } = Search._index;
    this.headings ??= Object.entries(alltitles).filter(([title]) => title.toLowerCase().includes(query));
    const places = this.headings.flatMap(([, all]) => all).filter(([number]) => docnames[number] === page);
    // The title of a page has no anchor, and counts more than that of a section.
    const heading = Math.max(0, ...places.map(([, anchor]) => (anchor ? 20 : 30)));
    // A query of several words asks about a topic, which a guide explains better than a declaration does.
    const isTopic = /[ -]/.test(query) && page.startsWith("docs/");
    return score + heading + (isTopic ? 25 : 0);
  },
};
