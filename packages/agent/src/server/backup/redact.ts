// SPDX-License-Identifier: MPL-2.0
// Keeps the location of the backup target out of the errors of backups, which tenants read too.

import type { Repository } from '#backup';
import { AppError } from '#base';
import type { BackupTools } from './context.ts';

/** Replaces a target's URL in a message, and the parts of it that restic and ssh print. */
export function redactTarget(message: string, url: string): string {
  const [, place = '', host = '', path = ''] =
    /^\w+:(?:https?:)?\/*((?:[^@/]+@)?(\[.+\]|[^:/]+)(?::\d*)?(.*))$/.exec(url) ?? [];
  const parts = [url, place, host, path.replace(/^\/+/, '/')].filter(
    (part) => /\w/.test(part) && /\W/.test(part),
  );
  return parts.reduce((text, part) => text.replaceAll(part, '(redacted)'), message);
}

/** Returns a restic whose errors don't name the target. */
export function redactingRestic(restic: BackupTools['restic']): BackupTools['restic'] {
  const fail =
    ({ target }: Repository) =>
    (cause: unknown): never => {
      const { code, message, context } = AppError.from(cause);
      const text = redactTarget(message, target.URL);
      throw text === message ? cause : new AppError(code, text, { context });
    };
  return {
    init: (...of) => restic.init(...of).catch(fail(of[0])),
    snapshots: (...of) => restic.snapshots(...of).catch(fail(of[0])),
    backup: (...of) => restic.backup(...of).catch(fail(of[0])),
    forget: (...of) => restic.forget(...of).catch(fail(of[0])),
    pack: (...of) => restic.pack(...of).catch(fail(of[0])),
    check: (...of) => restic.check(...of).catch(fail(of[0])),
  };
}
