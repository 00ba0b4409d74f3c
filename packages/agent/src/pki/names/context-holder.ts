// SPDX-License-Identifier: MPL-2.0
// The holder name in an invited user's CLI certificate, which ties it to an ACL token.

const holderPattern = /^(.*)\.([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})$/s;

/** Returns `<name>.<accessor ID>`. */
export const contextHolder = (name: string, accessorId: string): string => `${name}.${accessorId}`;

/** Returns the parts of an invited user's holder name, or undefined for any other holder. */
export function parseContextHolder(holder: string): { name: string; accessorId: string } | undefined {
  const [, name, accessorId] = holderPattern.exec(holder) ?? [];
  return name === undefined || accessorId === undefined ? undefined : { name, accessorId };
}
