// SPDX-License-Identifier: MPL-2.0
// Parses the output of `java -version`. Pure.

/** The Java version, runtime and virtual machine that `java -version` reports. */
export interface JavaVersion {
  readonly version: string;
  readonly runtime: string;
  readonly vm: string;
}

/**
 * Parses the output of `java -version`, searching all lines because vendors add their own. Returns undefined if there
 * is no version.
 */
export function parseJavaVersion(text: string): JavaVersion | undefined {
  const lines = text.split('\n').map((line) => line.trim());
  const version = /\bversion "([^"]+)"/.exec(text)?.[1];
  if (version === undefined) return undefined;
  return {
    version,
    runtime: lines.find((line) => /runtime environment/i.test(line)) ?? '',
    vm: lines.find((line) => /\bvm\b/i.test(line)) ?? '',
  };
}
