// SPDX-License-Identifier: MPL-2.0
import { AppError } from '#base';
import type { PkiContext } from '../context.ts';
import type { Pki } from '../pki.ts';

/** Returns the built-in CA. @throws AppError `unsupported` if this server has none */
export function requirePki(context: PkiContext): Pki {
  if (context.pki) return context.pki;
  throw new AppError(
    'unsupported',
    'this cluster has no built-in CA: set tls { auto = true } on its servers',
    { status: 400 },
  );
}
