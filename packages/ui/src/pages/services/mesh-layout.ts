// SPDX-License-Identifier: MPL-2.0
// Places the services of the mesh graph in columns, callers to the left of what they call. Pure.

/** The column and row of a service in the web UI's mesh graph. */
export interface GraphCell {
  readonly column: number;
  readonly row: number;
}

/**
 * Assigns each service a column and row in the web UI's graph of service mesh connections. An edge that closes a cycle
 * points backward.
 */
export function layOutMesh(
  names: readonly string[],
  edges: readonly { readonly Source: string; readonly Destination: string }[],
): ReadonlyMap<string, GraphCell> {
  const columns = new Map<string, number>();
  const visiting = new Set<string>();
  const columnOf = (name: string): number => {
    const known = columns.get(name);
    if (known !== undefined) return known;
    visiting.add(name);
    const callers = edges.filter(({ Source, Destination }) => Destination === name && !visiting.has(Source));
    const column = Math.max(0, ...callers.map(({ Source }) => columnOf(Source) + 1));
    visiting.delete(name);
    columns.set(name, column);
    return column;
  };
  const heights: number[] = [];
  return new Map(
    names.toSorted().map((name) => {
      const column = columnOf(name);
      const row = heights[column] ?? 0;
      heights[column] = row + 1;
      return [name, { column, row }];
    }),
  );
}

/**
 * Returns the color of a service in the mesh graph. It is neutral without instances that accept connections, as for a
 * service that only calls others.
 */
export function meshServiceTone(
  service: { readonly Healthy: number; readonly Instances: number } | undefined,
): 'off' | 'bad' | 'warn' | 'good' {
  if (!service || service.Instances === 0) return 'off';
  if (service.Healthy === 0) return 'bad';
  return service.Healthy < service.Instances ? 'warn' : 'good';
}
