// SPDX-License-Identifier: MPL-2.0
// Bounds of a template and of what it makes.

/** Characters of a template's text: 1 Mi. */
export const maxTemplateLength = 1024 * 1024;
/** Levels of nested blocks and parentheses; the parser recurses once for each. */
export const maxTemplateDepth = 200;
/** Templates that call each other, one inside the other. */
export const maxTemplateCalls = 200;
/** Evaluation steps of one rendering. Each loop iteration counts, and so does the size of a function's arguments and result. */
export const maxTemplateSteps = 5_000_000;
/** Characters that come out: 64 Mi. */
export const maxTemplateOutput = 64 * 1024 * 1024;
/** Longest text that a function of a template makes, in characters: 16 Mi. */
export const maxTemplateText = 16 * 1024 * 1024;
/** Longest list that a function of a template makes, in items. */
export const maxTemplateList = 1_000_000;
/** Longest text that a template searches with a regular expression, or reads as YAML, in characters: 128 Ki. */
export const maxTemplateMatched = 128 * 1024;
/** Lists and maps in a list whose items a template compares with each other. */
export const maxTemplateCompared = 1_000;
/** Widest field of printf, and most digits behind the point. */
export const maxPrintWidth = 10_000;

/** Before a text is made. */
export function checkText(length: number): void {
  if (length > maxTemplateText)
    throw new Error(`the text would be longer than ${maxTemplateText} characters`);
}

/** Before a list is made. */
export function checkList(length: number): void {
  if (length > maxTemplateList) throw new Error(`the list would be longer than ${maxTemplateList} items`);
}
