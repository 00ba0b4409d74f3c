// SPDX-License-Identifier: MPL-2.0
// Bounds of a template and of what it makes.

/** Maximum length in characters of a template's source. Longer templates are rejected. */
export const maxTemplateLength = 1024 * 1024;
/**
 * Maximum nesting depth of blocks and parentheses in a template, which bounds the parser's recursion. Deeper templates
 * are rejected.
 */
export const maxTemplateDepth = 200;
/** Maximum nesting depth of templates that call each other. Deeper calls fail the rendering. */
export const maxTemplateCalls = 200;
/**
 * Maximum number of evaluation steps in one rendering. Loop iterations count, as does the size of a function's
 * arguments and result. More fail the rendering.
 */
export const maxTemplateSteps = 5_000_000;
/** Maximum length in characters of a template's output. Longer output fails the rendering. */
export const maxTemplateOutput = 64 * 1024 * 1024;
/** Maximum length in characters of a string that a template function creates. A longer one fails the rendering. */
export const maxTemplateText = 16 * 1024 * 1024;
/** Maximum number of items in a list that a template function creates. More fail the rendering. */
export const maxTemplateList = 1_000_000;
/**
 * Maximum length in characters of a string that a template matches with a regular expression or parses as YAML. A
 * longer one fails the rendering.
 */
export const maxTemplateMatched = 1024 * 1024;
/**
 * Maximum number of lists and maps in a list whose items a template compares with each other. More fail the rendering.
 */
export const maxTemplateCompared = 1_000;
/** Maximum field width and precision of a template's `printf`. Higher values fail the rendering. */
export const maxPrintWidth = 10_000;

/**
 * Throws if a template function would create a string longer than the limit (`maxTemplateText`). Call it before
 * building the string.
 */
export function checkStringLength(length: number): void {
  if (length > maxTemplateText)
    throw new Error(`the text would be longer than ${maxTemplateText} characters`);
}

/**
 * Throws if a template function would create a list with more items than the limit (`maxTemplateList`). Call it before
 * building the list.
 */
export function checkListLength(length: number): void {
  if (length > maxTemplateList) throw new Error(`the list would be longer than ${maxTemplateList} items`);
}
