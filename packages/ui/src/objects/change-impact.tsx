// SPDX-License-Identifier: MPL-2.0
// What deleting or saving an object would remove, leave behind or weaken, and the dialogs that ask for consent.

import { ApiError, type ChangeImpact as Impact, needsConsent, routes, unlessStatus } from '@serai/api';
import type { ComponentProps, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, problemMessage } from '../app/index.ts';
import { ConfirmDialog, Notice } from '../design/index.ts';
import { useLive } from '../live/index.ts';
import { changeImpactStrings as strings } from '../strings/objects.ts';

function ImpactNotices({
  impact,
  kept,
}: {
  readonly impact: Impact | undefined;
  readonly kept: string;
}): JSX.Element {
  const sections = [
    [strings.inUse, impact?.InUse],
    [strings.removed, impact?.Removed],
    [kept, impact?.Kept],
    [strings.weakened, impact?.Weakened],
    [strings.cutOff, impact?.CutOff],
  ] as const;
  return (
    <>
      {sections.map(([title, lines]) =>
        lines?.length ? (
          <Notice key={title} tone="warn" title={title}>
            {lines.map((line) => (
              <p key={line}>{line}</p>
            ))}
          </Notice>
        ) : null,
      )}
    </>
  );
}

type DeletionProps = ComponentProps<typeof ConfirmDialog> & { readonly kind: string; readonly name: string };

/** Confirms the deletion of an object, once its impact is shown or known to be unavailable. */
export function ConfirmDeletion({ kind, name, children, ...dialog }: DeletionProps): JSX.Element {
  const { value, error } = useLive(routes.overview.changeImpact, {
    body: { Kind: kind, Name: name, Spec: '', Cascade: false },
  });
  const isDenied = error instanceof ApiError && error.status === 403;
  return (
    <ConfirmDialog danger loading={value === undefined && error === undefined} {...dialog}>
      {children}
      {error !== undefined && !isDenied && (
        <Notice tone="bad" title={strings.unknown}>
          {problemMessage(error)}
        </Notice>
      )}
      <ImpactNotices impact={value} kept={strings.kept} />
    </ConfirmDialog>
  );
}

interface WriteGuard {
  /** Render this. */
  readonly dialog: JSX.Element | undefined;
  /** Asks if saving the object lifts restrictions or inherits references. @throws Error without consent */
  readonly confirm: (kind: string, name: string, saved: object) => Promise<void>;
}

/** Guards the creation or replacement of an object, by the same decision as the CLI. */
export function useWriteGuard(): WriteGuard {
  const [dialog, setDialog] = useState<JSX.Element>();
  const confirm: WriteGuard['confirm'] = async (Kind, Name, saved) => {
    const body = { Kind, Name, Spec: JSON.stringify(saved), Cascade: false };
    const impact = await unlessStatus([403], client().value(routes.overview.changeImpact, { body }));
    if (!impact || !needsConsent(impact, body)) return;

    const isAccepted = await new Promise<boolean>((answer) =>
      setDialog(
        <ConfirmDialog
          danger
          title={strings.save(Name)}
          action={strings.saveAnyway}
          run={async () => answer(true)}
          onClose={() => answer(false)}
        >
          <ImpactNotices impact={impact} kept={strings.inherited} />
        </ConfirmDialog>,
      ),
    );
    setDialog(undefined);
    if (!isAccepted) throw new Error(strings.canceled);
  };
  return { dialog, confirm };
}
