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
