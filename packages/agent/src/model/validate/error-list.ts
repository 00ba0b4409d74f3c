// SPDX-License-Identifier: MPL-2.0
// Collects all validation errors and formats them as Nomad does.

/** Collects validation error messages. A nested list becomes one message under a heading. */
export class ErrorList {
  readonly messages: string[] = [];

  add(message: string): void {
    this.messages.push(message);
  }

  addIf(condition: boolean, message: string): void {
    if (condition) this.messages.push(message);
  }

  /** Runs `check` and adds its errors, if any, under one heading. */
  nest(heading: string, check: (inner: ErrorList) => void): void {
    const inner = new ErrorList();
    check(inner);
    if (inner.messages.length > 0) this.add(`${heading}: ${formatErrors(inner.messages)}`);
  }
}

/** Formats errors as `2 errors occurred:` followed by one bullet per message. Nested lists are indented. */
export function formatErrors(messages: readonly string[]): string {
  const count = messages.length === 1 ? '1 error occurred:' : `${messages.length} errors occurred:`;
  return [count, ...messages.map((message) => `\t* ${message.replaceAll('\n', '\n\t')}`)].join('\n');
}

/**
 * Formats warnings under a `1 warning:` heading, as `job run` and `job plan` print them. Returns '' if there are none.
 */
export function formatWarnings(warnings: readonly string[]): string {
  if (warnings.length === 0) return '';
  const count = warnings.length === 1 ? '1 warning:' : `${warnings.length} warnings:`;
  return [`${count}\n`, ...warnings.map((warning) => `* ${warning}`)].join('\n');
}

/** Quotes a string for an error message, in double quotes with Go-style escapes. */
export function quote(text: string): string {
  return JSON.stringify(text);
}

/**
 * Appends more warnings to an already formatted list of job warnings, and updates the count in its `N warnings:`
 * heading.
 */
export function addWarnings(text: string, more: readonly string[]): string {
  if (text === '' || more.length === 0) return text + formatWarnings(more);
  const [, count = '0'] = /^(\d+) warning/.exec(text) ?? [];
  const total = Number(count) + more.length;
  return [text.replace(/^\d+ warnings?:/, `${total} warnings:`), ...more.map((each) => `* ${each}`)].join(
    '\n',
  );
}
