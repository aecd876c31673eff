// Shows each of `input.pages` wide and light, then narrow and dark, and replaces the body with measurements as JSON.

const reports = input.pages.flatMap(page => [[1280, "light"], [390, "dark"]].map(([width, scheme]) => {
  const frame = Object.assign(document.createElement("iframe"), { srcdoc: page, width, height: 720 });
  frame.style.colorScheme = scheme;
  return document.body.appendChild(frame);
}));
onload = () => { document.body.textContent = JSON.stringify(reports.map(frame => inspect(frame.contentDocument))); };

const canvas = document.createElement("canvas").getContext("2d", { willReadFrequently: true });

// The relative luminance (WCAG) of `colors` painted over each other.
function luminance(colors) {
  for (const color of colors) {
    canvas.fillStyle = color;
    canvas.fillRect(0, 0, 1, 1);
  }
  const linear = value => value <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4;
  const [red, green, blue] = [...canvas.getImageData(0, 0, 1, 1).data].map(byte => linear(byte / 255));
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
}

function backgrounds(element) {
  return element ? [...backgrounds(element.parentElement), getComputedStyle(element).backgroundColor] : ["white"];
}

function contrast(element) {
  const isSvg = element.matches("text"), style = getComputedStyle(element);
  // A label directly follows the shape that it is drawn on.
  const shape = element.matches(":is(rect, circle) + text:not(.name)") ? [getComputedStyle(element.previousSibling).fill] : [];
  const ratio = (luminance([isSvg ? style.fill : style.color]) + 0.05) / (luminance([...backgrounds(element), ...shape]) + 0.05);
  return Math.max(ratio, 1 / ratio);
}

function center(element) {
  const box = element.getBoundingClientRect();
  return { x: box.x + box.width / 2, y: box.y + box.height / 2 };
}

// Whether a step's mark is beside its text and below the heading of a lane.
function isAligned(mark) {
  const near = (other, axis) => Math.abs(center(mark)[axis] - center(other)[axis]) < 2;
  return near(mark.closest("tr"), "y") && [...mark.closest("table").querySelectorAll(".lane")].some(lane => near(lane, "x"));
}

function inspect(page) {
  const all = selector => [...page.querySelectorAll(selector)];
  all("details:not([open]) > summary").forEach(summary => summary.click());
  const labels = all("body *").filter(element => [...element.childNodes].some(node => node.nodeType === Node.TEXT_NODE));
  const lowContrast = new Set();
  for (let color = 0; color <= 8; color++) {
    all("[data-c]").forEach(element => { element.dataset.c = color; });
    labels.filter(label => contrast(label) < 4.5).forEach(label => lowContrast.add(`${label.textContent} in color ${color}`));
  }
  const result = {
    styled: page.styleSheets.length === 1,
    dark: luminance(backgrounds(page.body)) < 0.5,
    showsMarkup: page.body.innerText.includes(input.markup),
    overflows: page.documentElement.scrollWidth > page.documentElement.clientWidth,
    activeElements: all("script, img, link, [src], [style], [href]:not([href^='#'])").length,
    lowContrast: [...lowContrast],
    hasMarks: all(".proof circle").length > 0,
    misplacedMarks: all(".proof circle").filter(mark => !isAligned(mark)).length,
  };
  const add = (name, textContent) => page.head.appendChild(Object.assign(page.createElement(name), { textContent }));
  add("script", "document.title = 'ran'");
  return { ...result, runsScripts: page.title === "ran", allowsStyles: add("style", "p {}").sheet !== null };
}
