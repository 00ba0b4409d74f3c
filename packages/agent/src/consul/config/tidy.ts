// SPDX-License-Identifier: MPL-2.0
// Tolerates common mistakes in pasted configuration: comments and trailing commas in JSON, and colons in HCL. Line
// numbers are preserved.

const blank = (text: string): string => text.replace(/[^\n]/g, ' ');

export interface Tidied {
  readonly text: string;
  /** what was passed over */
  readonly slips: readonly string[];
}

export function tidyConfig(text: string): Tidied {
  return /^\s*[[{]/.test(text.replace(comment, blank)) ? tidyJson(text) : tidyHcl(text);
}

/** Texts in quotes come first, so that what stands inside them is left alone. */
const comment = /"(?:[^"\\\n]|\\.)*"|\/\/[^\n]*|#[^\n]*|\/\*[\s\S]*?\*\//g;

function tidyJson(text: string): Tidied {
  const slips: string[] = [];
  const plain = text.replace(comment, (found) => {
    if (found.startsWith('"')) return found;
    slips.push('JSON has no comments: this one is passed over');
    return blank(found);
  });
  const trailing = /"(?:[^"\\\n]|\\.)*"|,(?=\s*[}\]])/g;
  const tidied = plain.replace(trailing, (found) => {
    if (found !== ',') return found;
    slips.push('JSON permits no comma after the last member: it is passed over');
    return ' ';
  });
  return { text: tidied, slips: [...new Set(slips)] };
}

function tidyHcl(text: string): Tidied {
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
    slips: name === '' ? [] : [`${name}: … is taken as ${name} = …, which is how HCL writes it`],
  };
}
