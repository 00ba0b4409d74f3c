// SPDX-License-Identifier: MPL-2.0
// xterm.js and CodeMirror create style elements, which the Content Security Policy forbids. Constructed style sheets are allowed, so
// they are substituted. (xterm's `documentOverride` option doesn't cover all of its parts.)

/**
 * Runs `open` and turns every style element that it creates into a constructed style sheet, because the web UI's
 * Content Security Policy forbids the style elements of xterm.js and CodeMirror.
 */
export function withStyleSheets<T>(page: Document, open: () => T): T {
  const create = page.createElement.bind(page);
  page.createElement = ((name: string) =>
    name === 'style' ? styleSheetOf(page, create) : create(name)) as Document['createElement'];
  try {
    return open();
  } finally {
    Reflect.deleteProperty(page, 'createElement');
  }
}

/** Creates a stand-in for a style element. Its text is applied as a style sheet until it is removed. */
function styleSheetOf(page: Document, create: (name: string) => HTMLElement): HTMLElement {
  const sheet = new CSSStyleSheet();
  page.adoptedStyleSheets = [...page.adoptedStyleSheets, sheet];
  const element = create('template');
  Object.defineProperty(element, 'textContent', { set: (text: string) => sheet.replaceSync(text) });
  element.remove = () => {
    page.adoptedStyleSheets = page.adoptedStyleSheets.filter((each) => each !== sheet);
    Element.prototype.remove.call(element);
  };
  return element;
}
