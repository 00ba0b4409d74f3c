// SPDX-License-Identifier: MPL-2.0
// Plugins that shape the program's chunks, so that a command loads few files and little code that it doesn't run.
// esbuild makes one chunk of the files that the same set of dynamic imports can reach.

import { readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';

const sources = join(import.meta.dirname, '../packages/agent/src');
const apiSources = join(import.meta.dirname, '../packages/api/src');

/** What nearly every command needs. These files and their imports form one chunk. */
const commonFiles = [
  'cli/run.ts',
  'cli/verbs.ts',
  'cli/common-flags.ts',
  'cli/connection/api.ts',
  'cli/connection/find.ts',
  'cli/connection/job-scope.ts',
  'cli/sections/job.ts',
];
/** What `main.ts` loads without the common chunk, because it can't wait for it. */
const earlyFiles = ['cli/output/print-version.ts', 'cli/agent/reload-signal.ts'];
/** Large modules of which a command uses only a few files. */
const libraries = ['base', 'model', 'pki', 'compose'];
/**
 * The groups of routes that everyday commands use. They load without the rest of the API, which stays one chunk: Node takes
 * as long for each further file as for a few kilobytes of declarations.
 */
const everydayRoutes = [
  'agent',
  'allocations',
  'client',
  'deployments',
  'evaluations',
  'fs',
  'jobs',
  'namespaces',
  'nodePools',
  'nodes',
  'operation',
  'project',
  'search',
  'services',
  'status',
];

/** Returns the names of the values that a file imports from a module, or undefined if it has no such statement. */
export function importedNames(file, module) {
  const statements = [...readFileSync(file, 'utf8').matchAll(/^(?:im|ex)port \{([^}]*)\} from '([^']+)'/gm)];
  const lists = statements.filter(([, , from]) => from === module).map(([, list]) => list);
  if (lists.length === 0) return undefined;
  return [...new Set([...lists.join().matchAll(/(?:^|,)\s*(?!type \w)(\w+)/g)].map(([, name]) => name))];
}

/** Returns a plugin that makes every dynamic import reach the common files, which keeps them in one chunk. */
export function commonChunk() {
  const imports = commonFiles.map((file) => `import {} from './${file}';`).join('\n');
  const setup = (building) => {
    building.onResolve({ filter: /^#|\.ts$/ }, async ({ kind, path, resolveDir }) => {
      if (kind !== 'dynamic-import') return undefined;
      const target = await building.resolve(path, { kind: 'import-statement', resolveDir });
      if (target.errors.length > 0) return { errors: target.errors };
      if (earlyFiles.some((file) => join(sources, file) === target.path)) return undefined;
      return { path: `./${relative(sources, target.path)}`, namespace: 'with-common' };
    });
    building.onLoad({ filter: /./, namespace: 'with-common' }, ({ path }) => ({
      contents: `${imports}\nexport * from '${path}';`,
      resolveDir: sources,
    }));
  };
  return { name: 'common chunk', setup };
}

/**
 * Returns a plugin that takes the names that the CLI imports from a library or the API from the files that define them.
 * Through its index, a command would reach all of it. Other modules keep the index, so the rest stays one chunk.
 */
export function directImports() {
  const origins = new Map([
    ...libraries.map((name) => [`#${name}`, exportOrigins(join(sources, name, 'index.ts'))]),
    ['@serai/api', exportOrigins(join(apiSources, 'index.ts'))],
  ]);
  const groups = routeGroups();
  const importers = ['cli', ...libraries].map((name) => join(sources, name, '/'));
  const setup = (building) => {
    building.onResolve({ filter: /^#|^@serai\/api$/ }, ({ kind, path, importer }) => {
      if (kind !== 'import-statement' || !origins.has(path)) return undefined;
      if (!importers.some((directory) => importer.startsWith(directory))) return undefined;
      const names = importedNames(importer, path);
      if (!names?.every((name) => origins.get(path).has(name))) return undefined;
      const lines = names.map(
        (name) =>
          (path === '@serai/api' && name === 'routes' && usedRoutes(importer, groups)) ||
          `export { ${name} } from '${origins.get(path).get(name)}';`,
      );
      const id = `${relative(sources, importer)} ${path}`;
      return { path: id, namespace: 'direct', pluginData: lines.join('\n'), sideEffects: false };
    });
    building.onLoad({ filter: /./, namespace: 'direct' }, ({ pluginData }) => ({
      contents: pluginData,
      resolveDir: sources,
    }));
  };
  return { name: 'direct imports', setup };
}

/** Maps the names that a file exports to the files that define them. A name that it misses is imported through the index. */
function exportOrigins(file) {
  const text = readFileSync(file, 'utf8');
  const defined = text.matchAll(/^export (?:async )?(?:function\*?|const|class) (\w+)/gm);
  const origins = new Map([...defined].map(([, name]) => [name, `./${relative(sources, file)}`]));
  for (const [, list, from] of text.matchAll(/^export (\*|\{[^}]*\}) from '(\.[^']+)'/gm)) {
    const listed = [...list.matchAll(/[{,]\s*(\w+)\s*(?=[,}])/g)].map(([, name]) => name);
    for (const [name, origin] of exportOrigins(join(dirname(file), from)))
      if (list === '*' || listed.includes(name)) origins.set(name, origin);
  }
  return origins;
}

/** Maps the keys of the API's `routes` to the statements that import their groups under those names. */
function routeGroups() {
  const directory = join(apiSources, 'routes');
  const table = readFileSync(join(directory, 'table.ts'), 'utf8');
  return new Map(
    [...table.matchAll(/^ {2}(\w+): (\w+),$/gm)].map(([, key, name]) => {
      const [, from] = new RegExp(`\\b${name}\\b[^}]*\\} from '([^']+)'`).exec(table);
      return [key, `import { ${name} as ${key} } from './${relative(sources, join(directory, from))}';`];
    }),
  );
}

/** Returns code that exports `routes` with only the groups that a file names, or undefined unless all are everyday ones. */
function usedRoutes(file, groups) {
  const code = readFileSync(file, 'utf8').replace(/^import \{[^}]*\}|^\s*(\/\/|\/?\*).*/gm, '');
  const keys = [...new Set([...code.matchAll(/\broutes\b(?:\.(\w+))?/g)].map(([, key]) => key))];
  if (keys.length === 0 || !keys.every((key) => everydayRoutes.includes(key))) return undefined;
  return `${keys.map((key) => groups.get(key)).join('\n')}\nexport const routes = { ${keys.join(', ')} };`;
}
