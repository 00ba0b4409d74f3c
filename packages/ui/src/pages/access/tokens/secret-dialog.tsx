// SPDX-License-Identifier: MPL-2.0
// Shows a token's secret ID.

import type { JSX } from 'preact';
import { CopyButton, Dialog } from '../../../design/index.ts';
import { inviteStrings, accessStrings as strings } from '../../../strings/security.ts';

/** Dialog that shows a new secret ID, which can't be read again. */
export function SecretDialog({
  secret,
  onClose,
}: {
  readonly secret: string;
  readonly onClose: () => void;
}): JSX.Element {
  return (
    <Dialog isShownOnce title={strings.secret} onClose={onClose}>
      <p>{strings.secretHint}</p>
      <p class="command">
        <code>{secret}</code>
        <CopyButton text={secret} />
      </p>
      <p class="muted">
        {strings.usageHint} <code>NOMAD_TOKEN</code>
      </p>
      <p class="muted">{inviteStrings.tokenHint}</p>
    </Dialog>
  );
}
