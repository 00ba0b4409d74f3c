// SPDX-License-Identifier: MPL-2.0
// Keeps buildah from reusing steps whose inputs have changed, where its cache does not notice that. Pure.

import { createHash } from 'node:crypto';

/** An instruction with its continuation lines, and the comments between them. */
const instruction = /^[ \t]*([a-z]+)\b(?:.*[\\`][ \t]*\r?\n(?:[ \t]*(?:#.*)?\r?\n)*)*.*/gim;

/** Whether a step has a bind mount, which is the default type. buildah reuses it although the mounted files differ. */
export const hasBindMount = (dockerfile: string): boolean =>
  /^(?![ \t]*#).*--mount=(?!\S*\btype=(cache|tmpfs)\b)/m.test(dockerfile);

/** Returns a step whose name changes with its inputs, so that the steps after it are not taken from the cache. */
function keyStep(inputs: unknown): string {
  const key = createHash('sha256').update(JSON.stringify(inputs)).digest('hex');
  return `ARG SERAI_CACHE_${key.slice(0, 16)}=\n`;
}

/**
 * Inserts a step that hashes its inputs before each `ARG` and here-document of a stage, so that a change invalidates the cache.
 * Except in `RUN`, buildah compares only the names of arguments, so `ENV X=$VERSION` would keep an old value. After an `ARG`,
 * it ignores a here-document's text (its issue 5656).
 */
export function withCacheKeys(dockerfile: string, args: Readonly<Record<string, string>>): string {
  const argNames = (text: string): string[] => text.match(/(?<![=\w.-])[\w.-]+/g)?.slice(1) ?? [];
  let globals = '';
  let isInStage = false;
  let documentEnd = 0;
  return dockerfile.replace(instruction, (text: string, keyword: string, offset: number) => {
    if (offset < documentEnd) return text;
    documentEnd = hereDocumentEnd(dockerfile, text, offset);
    isInStage ||= keyword.toUpperCase() === 'FROM';
    if (documentEnd > 0) return keyStep(dockerfile.slice(offset, documentEnd)) + text;
    if (keyword.toUpperCase() !== 'ARG') return text;
    if (!isInStage) {
      globals += `${text}\n`;
      return text;
    }
    const inputs = argNames(text).some((name) => argNames(globals).includes(name)) ? globals + text : text;
    const values = argNames(inputs).map((name) => (Object.hasOwn(args, name) ? args[name] : null));
    return keyStep([inputs, values]) + text;
  });
}

/** Returns the offset at which the here-document of the instruction `text` ends, or 0 if it has none. */
function hereDocumentEnd(dockerfile: string, text: string, offset: number): number {
  const word = [...text.matchAll(/<<-?["']?(\w+)/g)].at(-1)?.[1];
  const length = word ? dockerfile.slice(offset).search(new RegExp(`^\\t*${word}\\r?$`, 'm')) : -1;
  return length < 0 ? 0 : offset + length;
}
