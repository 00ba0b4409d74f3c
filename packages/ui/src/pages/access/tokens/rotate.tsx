// SPDX-License-Identifier: MPL-2.0
// Rotating a token's secret, as `serai acl token rotate` does.

import { ApiError, parseDuration, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, useClusterActions } from '../../../app/index.ts';
import { Checkbox, ConfirmDialog, Notice, Select } from '../../../design/index.ts';
import { rotationStrings as strings } from '../../../strings/security.ts';

interface RotateProps {
  readonly accessor: string;
  readonly name: string;
  readonly onRotated: (secret: string) => void;
  readonly onClose: () => void;
}

/** Dialog that gives a token a new secret. The old one ends only after the servers' warnings were accepted. */
export function RotateToken({ accessor, name, onRotated, onClose }: RotateProps): JSX.Element {
  const [overlap, setOverlap] = useState('0s');
  // Undefined hides the checkbox, which appears once the servers have rejected the rotation with 409.
  const [force, setForce] = useState<boolean>();
  const [begun, setBegun] = useState<{
    readonly SecretID: string;
    readonly Warnings?: readonly string[] | null;
  }>();
  const { change } = useClusterActions();
  const params = { accessor };
  const begin = async (): Promise<string> => {
    const token = await client()
      .value(routes.aclTokens.rotate, { params, query: { force: force === true } })
      .catch((error: unknown) => {
        if (error instanceof ApiError && error.status === 409) setForce(false);
        throw error;
      });
    setBegun(token);
    if (token.Warnings?.length) throw new Error(strings.review);
    return token.SecretID;
  };
  const rotate = async (): Promise<void> => {
    const body = { SecretID: begun?.SecretID ?? (await begin()), Overlap: parseDuration(overlap) ?? 0 };
    await client().value(routes.aclTokens.finishRotation, { params, body });
    onRotated(body.SecretID);
  };
  return (
    <ConfirmDialog
      danger
      title={strings.title(name)}
      action={begun?.Warnings?.length ? strings.anyway : strings.action}
      run={() => change(rotate, strings.done(name))}
      onClose={onClose}
    >
      <p>{strings.hint}</p>
      <Select
        label={strings.overlap}
        value={overlap}
        options={Object.entries(strings.overlaps).map(([value, text]) => ({ value, text }))}
        onChange={setOverlap}
      />
      {force !== undefined && !begun && (
        <Checkbox label={strings.force} checked={force} onChange={setForce} />
      )}
      {begun?.Warnings?.map((text) => (
        <Notice key={text} tone="warn" title={text} />
      ))}
    </ConfirmDialog>
  );
}
