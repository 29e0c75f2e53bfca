// One view at a time. The address bar names it, so that a link, a reload and "back" lead there.
import { byId, setAttribute } from "./dom.js";

const kFormer = { members: "nodes", rates: "overview" }; // as links of earlier versions name them
const views = () => /** @type {HTMLElement[]} */ ([...document.querySelectorAll("[data-view]")]);
const isThere = (name) => views().some(({ dataset }) => dataset.view === name);

let shown = "overview";
let argument = "";
let changed = () => {};

export const currentView = () => shown;

// "orders" in the view "topic/orders".
export const viewArgument = () => argument;

function viewOfAddress() {
  const name = location.hash.slice(1);
  const view = kFormer[name] ?? name;
  if (isThere(view.split("/")[0])) return view;
  return new URLSearchParams(location.search).has("topic") ? "records" : "overview";
}

function show(address) {
  [shown, argument = ""] = address.split("/");
  for (const view of views()) view.hidden = view.dataset.view !== shown;
  const name = views().find((view) => !view.hidden).dataset.under ?? shown;
  for (const link of document.querySelectorAll(".bar nav a")) {
    if (link.getAttribute("href") === `#${name}`) setAttribute(link, "aria-current", "page");
    else link.removeAttribute("aria-current");
  }
  changed();
}

// Goes to a view, as its link does.
export function goTo(name, { replace = false } = {}) {
  if (shown === name) return;
  history[replace ? "replaceState" : "pushState"](null, "", `#${name}`);
  show(name);
  scrollTo(0, 0);
}

// `onChange()` follows each change of the view.
export function setUpViews(onChange) {
  document.querySelector(".skip").addEventListener("click", (event) => {
    event.preventDefault(); // the address keeps the view
    byId("main").focus();
  });
  addEventListener("hashchange", () => {
    show(viewOfAddress());
    scrollTo(0, 0);
    // The keyboard and screen readers go on where the view begins.
    const title = /** @type {HTMLElement} */ (document.querySelector(`[data-view="${shown}"] h2`));
    title.tabIndex = -1;
    title.focus({ preventScroll: true });
  });
  show(viewOfAddress());
  changed = onChange;
}
