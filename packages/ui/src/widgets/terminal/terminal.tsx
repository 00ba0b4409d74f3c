// SPDX-License-Identifier: MPL-2.0
// The task terminal, built on xterm.js.

import { routes } from '@serai/api';
import { FitAddon } from '@xterm/addon-fit';
import { Terminal as Screen } from '@xterm/xterm';
import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { apiSocketUrl, guardLeaving } from '../../app/index.ts';
import { Button, Notice } from '../../design/index.ts';
import { terminalStrings as strings } from '../../strings/logs.ts';
import { withStyleSheets } from '../style-sheets.ts';
import { type ExecResult, ExecSession } from './exec-session.ts';
import { supportInputMethods } from './input-methods.ts';
import { splitCommand } from './split-command.ts';
import { TrueColorDownsampler } from './true-color.ts';

/** Lines that can be scrolled back to. */
const scrollback = 10_000;

interface TerminalProps {
  readonly allocation: string;
  readonly namespace: string;
  readonly task: string;
  /** '' starts a shell. */
  readonly command: string;
  /** An `action` of the task, which runs instead of the command. */
  readonly action?: { readonly job: string; readonly group: string; readonly name: string } | undefined;
}

interface End extends ExecResult {
  /** Whether the command produced any output. */
  readonly began: boolean;
}

/** An interactive terminal in a running task. Connects on mount and explains connection failures. */
export function Terminal(props: TerminalProps): JSX.Element {
  const { allocation, namespace, task, command, action } = props;
  const container = useRef<HTMLDivElement>(null);
  const [attempt, setAttempt] = useState(0);
  const [end, setEnd] = useState<End | undefined>(undefined);
  const [hasInput, setHasInput] = useState(false);
  // Closing the session kills its process. Only a shell that nobody typed into has nothing to lose.
  const isBusy = !end && (action !== undefined || command !== '' || hasInput);
  const question = action ? strings.stopAction(action.name, task) : strings.stopCommand(task);
  useLayoutEffect(() => (isBusy ? guardLeaving(question) : undefined), [isBusy, question]);
  useEffect(() => {
    if (!container.current) return;
    setEnd(undefined);
    setHasInput(false);
    const query = { namespace, task, tty: 'true' };
    const address = action
      ? apiSocketUrl(routes.jobs.action.path.replace(':id', encodeURIComponent(action.job)), {
          ...query,
          allocID: allocation,
          group: action.group,
          action: action.name,
        })
      : apiSocketUrl(routes.client.allocExec.path.replace(':id', allocation), {
          ...query,
          command: JSON.stringify(splitCommand(command)),
        });
    return connect(container.current, address, { onKey: () => setHasInput(true), onEnd: setEnd });
  }, [allocation, namespace, task, command, action?.job, action?.group, action?.name, attempt]);
  return (
    <>
      {end && (
        <Ended
          end={end}
          label={command === '' && !action ? strings.reopen : strings.runAgain}
          retry={() => setAttempt((count) => count + 1)}
        />
      )}
      <div class="terminal-room" ref={container} />
    </>
  );
}

/** Opens the terminal and its exec session. Returns a cleanup function. */
function connect(
  container: HTMLElement,
  address: string,
  { onKey, onEnd }: { readonly onKey: () => void; readonly onEnd: (end: End) => void },
): () => void {
  const { screen, fit } = open(container);
  const colors = new TrueColorDownsampler();
  let began = false;
  const session = new ExecSession({
    address,
    onOpen: () => session.resize(screen),
    onOutput: (bytes) => {
      began = true;
      screen.write(colors.push(bytes));
    },
    onEnd: (end) => onEnd({ ...end, began }),
  });
  screen.onData((text) => session.type(text));
  screen.onKey(onKey);
  screen.onResize((size) => session.resize(size));
  const measure = new ResizeObserver(() => fit.fit());
  measure.observe(container);
  // Ctrl+W deletes a word in a shell, but would also close the tab.
  const stay = (event: BeforeUnloadEvent): void => event.preventDefault();
  addEventListener('beforeunload', stay);
  return () => {
    removeEventListener('beforeunload', stay);
    measure.disconnect();
    session.close();
    screen.dispose();
  };
}

function open(container: HTMLElement): { readonly screen: Screen; readonly fit: FitAddon } {
  const screen = new Screen({
    cursorBlink: true,
    fontFamily: getComputedStyle(container).getPropertyValue('--mono'),
    fontSize: 13,
    scrollback,
    screenReaderMode: true,
    theme: { background: '#14151a' },
  });
  // The shell receives every key except Shift-Tab, which moves the focus out.
  screen.attachCustomKeyEventHandler(({ key, shiftKey }) => key !== 'Tab' || !shiftKey);
  const fit = new FitAddon();
  screen.loadAddon(fit);
  withStyleSheets(document, () => screen.open(container));
  if (screen.textarea) supportInputMethods(screen.textarea, (text) => screen.input(text));
  fit.fit();
  screen.focus();
  return { screen, fit };
}

function Ended({
  end,
  label,
  retry,
}: {
  readonly end: End;
  readonly label: string;
  readonly retry: () => void;
}): JSX.Element {
  const { exitCode, reason, began } = end;
  const isCut = reason === '' && exitCode === undefined;
  const isMissing = !began && /not found|no such file|executable/i.test(reason);
  // A command without output may have started, too. Only these reasons show that it did not.
  const isRefused =
    isMissing || (!began && /denied|disabled|not running|not started|not allowed|unknown/i.test(reason));
  const how = isCut ? strings.connectionLost : strings.exited(exitCode ?? 0);
  const failure = isRefused ? `${strings.openFailed}: ${reason}` : strings.interrupted(reason);
  const hint = isCut
    ? `${strings.mayHaveRun} ${strings.connectionLostHint}`
    : reason !== '' && !isRefused
      ? strings.mayHaveRun
      : undefined;
  return (
    <Notice
      tone={reason !== '' ? 'bad' : isCut ? 'warn' : 'off'}
      title={reason === '' ? how : failure}
      actions={
        <Button small onClick={retry}>
          {label}
        </Button>
      }
    >
      {isMissing ? strings.noShell : hint}
    </Notice>
  );
}
