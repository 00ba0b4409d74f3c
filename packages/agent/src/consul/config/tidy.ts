// SPDX-License-Identifier: MPL-2.0
// Tolerates common mistakes in pasted configuration: comments and trailing commas in JSON, and colons in HCL. Line
// numbers are preserved.

const blank = (text: string): string => text.replace(/[^\n]/g, ' ');

/** The text of a Consul configuration file, with common syntax mistakes corrected. */
export interface TidiedConfig {
  readonly text: string;
  /** A warning for each kind of mistake that was corrected. */
  readonly warnings: readonly string[];
}

/**
 * Corrects common syntax mistakes in a Consul configuration file, keeping line numbers: comments and trailing commas in
 * JSON, and colons in HCL.
 */
export function tidyConfig(text: string): TidiedConfig {
  return /^\s*[[{]/.test(text.replace(comment, blank)) ? tidyJson(text) : tidyHcl(text);
}

/** Matches quoted strings first, so that comment markers inside them are left alone. */
const comment = /"(?:[^"\\\n]|\\.)*"?|\/\/[^\n]*|#[^\n]*|\/\*[\s\S]*?(?:\*\/|$)/g;

function tidyJson(text: string): TidiedConfig {
  const warnings: string[] = [];
  const plain = text.replace(comment, (found) => {
    const isUnclosed = found.startsWith('/*') && !found.endsWith('*/');
    if (found.startsWith('"') || isUnclosed) return found;
    warnings.push('JSON does not allow comments: they are ignored');
    return blank(found);
  });
  const trailing = /"(?:[^"\\\n]|\\.)*"?|,(?=\s*[}\]])/g;
  const tidied = plain.replace(trailing, (found) => {
    if (found !== ',') return found;
    warnings.push('JSON does not allow trailing commas: they are ignored');
    return ' ';
  });
  return { text: tidied, warnings: [...new Set(warnings)] };
}

function tidyHcl(text: string): TidiedConfig {
  let name = '';
  const tidied = text.replace(
    /^([ \t]*[a-z_]+)[ \t]*:(?=[ \t]*["[\d]|[ \t]*(?:true|false)\b)/gm,
    (_, key: string) => {
      name ||= key.trim();
      return `${key} =`;
    },
  );
  return {
    text: tidied,
    warnings: name === '' ? [] : [`${name}: … is treated as ${name} = …, which is the HCL syntax`],
  };
}
