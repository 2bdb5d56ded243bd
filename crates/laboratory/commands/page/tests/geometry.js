// What is wrong with the pictures on a page. These functions run in the browser.

/** Pairs of arrows that run together for more than half of their way. */
export function coincidingArrows() {
  const arrows = [...document.querySelectorAll(".rows .arrow")].map((arrow) => {
    const line = arrow.querySelector(".line");
    const [length, count] = [line.getTotalLength(), Math.ceil(line.getTotalLength() / 3)];
    const points = Array.from({ length: count + 1 }, (_, at) => line.getPointAtLength((length * at) / count));
    return {
      name: arrow.querySelector("title").textContent,
      points,
      picture: arrow.closest("svg"),
      box: line.getBBox(),
    };
  });
  const areApart = ({ box: one, picture }, { box: other, picture: elsewhere }) =>
    picture !== elsewhere || one.y + one.height < other.y || other.y + other.height < one.y;
  const isOn = (point, { points }) => points.some(({ x, y }) => Math.hypot(x - point.x, y - point.y) < 2.5);
  const runsAlong = (one, other) => one.points.filter((point) => isOn(point, other)).length > one.points.length / 2;
  return arrows.flatMap((one) =>
    arrows
      .filter((other) => other !== one && !areApart(one, other) && runsAlong(one, other))
      .map((other) => `“${one.name}” runs along “${other.name}”`),
  );
}

/** Texts that leave their picture or their box or run into each other, and whatever is wider than the window. */
export function cutOffTexts() {
  const isWithin = (inner, outer) =>
    inner.left >= outer.left - 1 &&
    inner.right <= outer.right + 1 &&
    inner.top >= outer.top - 1 &&
    inner.bottom <= outer.bottom + 1;
  const rectangle = (element) => element.getBoundingClientRect();
  const texts = [...document.querySelectorAll(".picture text")].filter((text) => rectangle(text).width > 0);
  const cut = texts.filter((text) => {
    const { left, right } = rectangle(text.closest(".scroller") ?? text.closest("svg"));
    // Rows above and below the window of a diagram are scrolled to.
    const around = text.closest(".rows")
      ? { left, right, top: -Infinity, bottom: Infinity }
      : rectangle(text.closest("svg"));
    const frame = !text.closest(".tag") && text.closest(".box")?.querySelector("rect");
    return !isWithin(rectangle(text), around) || (frame && !isWithin(rectangle(text), rectangle(frame)));
  });
  const captions = [...document.querySelectorAll(".rows .caption, .rows .note, .rows .finding")];
  const overlapping = captions.filter(
    (it, at) =>
      it.closest("svg") === captions[at - 1]?.closest("svg") &&
      rectangle(it).top < rectangle(captions[at - 1]).bottom - 2,
  );
  const overflowing = [
    ...document.querySelectorAll(".of-ring .narration, .slide > *, .hall .moment, .hall main"),
  ].filter((element) => element.scrollHeight > element.clientHeight + 1);
  const wide = document.documentElement.scrollWidth > innerWidth ? ["the page is wider than the window"] : [];
  return [...[...cut, ...overlapping, ...overflowing].map((element) => element.textContent), ...wide];
}

/** Whether the boxes of each current row can be seen, and nothing covers them. */
export function isCurrentStepInView() {
  const rows = [...document.querySelectorAll(".row.current")].map((row) => row.parentElement);
  const isSeen = (frame) => {
    const { left, top, width, height } = frame.getBoundingClientRect();
    return [top + 2, top + height - 2].every((y) => document.elementFromPoint(left + width / 2, y)?.closest(".box"));
  };
  const frames = (row) => row.closest("svg").querySelectorAll(`[data-row="${row.dataset.row}"] .frame`);
  return rows.length > 0 && rows.every((row) => [...frames(row)].every(isSeen));
}

/** Whether a picture shows every row of its run within the window, in letters of at least ten pixels. */
export function isWholeRunInView() {
  const whole = document.querySelector(".whole");
  const rows = [...whole.querySelectorAll(".row")].map((row) => row.getBoundingClientRect());
  const isSeen = ({ top, bottom, height }) => height > 0 && top >= 0 && bottom <= innerHeight;
  const last = Number(document.querySelector(".steps")?.max ?? rows.length - 1);
  return rows.length === last + 1 && rows.every(isSeen) && 13 * whole.getScreenCTM().a >= 10;
}
