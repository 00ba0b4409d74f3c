// SPDX-License-Identifier: MPL-2.0
// The CLI's entry point. It loads only the modules that the command needs.

async function main(argv: readonly string[]): Promise<number> {
  const [first] = argv;
  if (argv.length === 1 && ['version', '-v', '-version', '--version'].includes(first ?? '')) {
    await import('./output/print-version.ts');
    return 0;
  }
  if (process.env['COMP_LINE']) {
    const { completionCandidates } = await import('./completion/complete.ts');
    const found = await completionCandidates({ env: process.env, argv });
    process.stdout.write(found.map((line) => `${line}\n`).join(''));
    return 0;
  }
  if (runsAgent(argv)) (await import('./agent/reload-signal.ts')).deferReloadSignal();
  const { runCli } = await import('./run.ts');
  const code = await runCli(argv);
  // A start that failed halfway may have left sockets or timers, which would keep a useless process alive.
  if (code !== 0 && runsAgent(argv)) process.exit(code);
  return code;
}

/** Whether the arguments start an agent. Checked before its modules load, since a SIGHUP may arrive during that. */
function runsAgent([first, ...rest]: readonly string[]): boolean {
  if (first === 'up' || first === 'join') return rest.some((word) => /^--?foreground/.test(word));
  return (first === 'consul' ? rest[0] : first) === 'agent';
}

process.exitCode = await main(process.argv.slice(2));

export {};
