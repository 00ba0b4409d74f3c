// SPDX-License-Identifier: MPL-2.0
import { AppError } from '#base';
import type { PkiContext } from '../context.ts';
import type { Pki } from '../pki.ts';

/** @throws AppError `unsupported` where this server has no CA. */
export function pkiOf(context: PkiContext): Pki {
  if (context.pki) return context.pki;
  throw new AppError(
    'unsupported',
    'this cluster has no CA of its own: set tls { auto = true } on its servers',
    { status: 400 },
  );
}
