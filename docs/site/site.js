// Draws the diagrams in the colours of the theme. Mermaid is large, so only pages that have a diagram load it.
(() => {
    const diagrams = [...document.querySelectorAll(".mermaid")].map((node) => ({ node, text: node.textContent }));
    if (diagrams.length === 0) return;

    // Below this scale the letters are too small to read, so the diagram scrolls instead.
    const SCALE_MIN = 0.55;
    const html = document.documentElement;
    let drawnTheme;
    let drawings = 0;

    async function draw() {
        const theme = html.matches(".ayu, .coal, .navy") ? "dark" : "neutral";
        if (theme === drawnTheme) return;
        drawnTheme = theme;
        mermaid.initialize({ startOnLoad: false, theme });
        for (const { node, text } of diagrams) {
            drawings += 1;
            node.innerHTML = (await mermaid.render(`diagram-${drawings}`, text)).svg;
            const picture = node.querySelector("svg");
            picture.style.minWidth = `${picture.viewBox.baseVal.width * SCALE_MIN}px`;
        }
    }

    const script = document.createElement("script");
    script.src = `${path_to_root}mermaid.min.js`;
    script.onload = async () => {
        await draw();
        // The diagrams have moved the heading that the address names.
        document.querySelector(":target")?.scrollIntoView();
        new MutationObserver(draw).observe(html, { attributeFilter: ["class"] });
    };
    document.head.append(script);
})();

// Marks the tables whose columns a phone cannot show side by side. The style sheet stacks their cells there.
(() => {
    // With more letters than this in a cell, even two columns are hard to read.
    const CELL_MAX = 120;
    const WORD_MAX = 20;
    const isLong = ({ textContent: text }) =>
        text.length > CELL_MAX || text.split(/\s/).some((word) => word.length > WORD_MAX);

    for (const table of document.querySelectorAll("main table")) {
        const headings = [...table.querySelectorAll("th")].map((cell) => cell.textContent.trim());
        const cells = [...table.querySelectorAll("td")];
        if (headings.length <= 2 && !cells.some(isLong)) continue;
        table.classList.add("stacked");
        for (const cell of cells) {
            if (headings[cell.cellIndex]) cell.dataset.heading = headings[cell.cellIndex];
        }
    }
})();

// Makes the search find the procedure for a task first, and mark only the words that it has searched for.
(() => {
    if (!window.elasticlunr) return;

    // The stems of the words that the index knows, which leaves out words such as "a" and "how".
    const stems = (text) =>
        elasticlunr
            .tokenizer(text)
            .map(elasticlunr.trimmer)
            .filter((word) => word && elasticlunr.stopWordFilter(word))
            .map(elasticlunr.stemmer);
    const matches = (word, terms) => stems(word).some((stem) => terms.some((term) => stem.startsWith(term)));

    // These pages mention every task, and describe none of today's.
    const WEIGHTS = [
        [/^CHANGELOG/, 0.2],
        [/earlier-rules|older-releases|glossary|^docs\/(index|README)/, 0.4],
        [/^docs\/(operating|etcd)\//, 1.5],
    ];

    // The manual's words for some words that readers type.
    const SYNONYMS = new Map([
        ["add", "register"],
        ["backup", "snapshot"],
        ["benchmark", "performance"],
        ["migrat", "moving"],
        ["rollback", "downgraded"],
        ["take", "save"],
    ]);

    // mdBook prefers a section that repeats one of the words. Here a heading that has all of them counts most.
    const search = elasticlunr.Index.prototype.search;
    elasticlunr.Index.prototype.search = function (query, options) {
        const groups = stems(query).map((stem) => [stem, ...stems(SYNONYMS.get(stem) ?? "")]);
        const synonyms = stems(query).map((stem) => SYNONYMS.get(stem) ?? "");
        const results = search.call(this, [query, ...synonyms].join(" ").trim(), options);
        for (const result of results) {
            const { title, body, breadcrumbs } = this.documentStore.getDoc(result.ref);
            const weight = WEIGHTS.find(([page]) => page.test(window.search.doc_urls[result.ref]))?.[1] ?? 1;
            const inTitle = groups.filter((group) => matches(title, group)).length / groups.length;
            // Stemming every section would be slow. A stem begins its word, except that a final y becomes an i.
            const text = `${breadcrumbs} ${body}`.toLowerCase();
            const occurs = (stem) => text.includes(stem.replace(/i$/, ""));
            const inSection = groups.filter((group) => group.some(occurs)).length / groups.length;
            result.score *= weight * (1 + 4 * inTitle ** 2) * (0.1 + inSection ** 2);
        }
        return results.sort((one, other) => other.score - one.score);
    };

    const unwrap = (node) => node.replaceWith(...node.childNodes);

    // mdBook has marked each word of the query wherever its letters occur, also inside other words.
    for (const mark of document.querySelectorAll("mark")) {
        const before = mark.previousSibling?.nodeType === Node.TEXT_NODE ? mark.previousSibling.data : "";
        const isInside = /[a-z]$/.test(before) && /^[a-z]/.test(mark.textContent);
        if (isInside || stems(mark.textContent).length === 0) unwrap(mark);
    }

    // The alerts are one long table, so a hit leads to the top of their page.
    if (location.pathname.endsWith("/alerts.html")) {
        addEventListener("load", () => document.querySelector("main td mark")?.scrollIntoView({ block: "center" }));
    }

    const list = document.getElementById("mdbook-searchresults");
    new MutationObserver(() => {
        const terms = stems(document.getElementById("mdbook-searchbar").value);
        for (const word of list.querySelectorAll(".teaser em")) {
            if (!matches(word.textContent, terms)) unwrap(word);
        }
    }).observe(list, { childList: true });

    // mdBook may have searched for the query in the address before this script ran. It never repeats the last search,
    // so another one comes between.
    if (list.childElementCount > 0) {
        const bar = document.getElementById("mdbook-searchbar");
        for (const query of [`${bar.value} the`, bar.value]) {
            bar.value = query;
            bar.dispatchEvent(new Event("keyup"));
        }
    }
})();
