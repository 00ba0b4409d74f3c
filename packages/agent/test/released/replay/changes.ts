// SPDX-License-Identifier: MPL-2.0
// The intended differences from the recording of the last release. Each has an entry in the changelog.

/** `pattern` matches the replay's report: `command line: difference`. */
export const changes: readonly { readonly pattern: RegExp; readonly reason: string }[] = [
  {
    pattern:
      /^(var (put|patch) .*: no longer prints Items|consul acl token update .*: no longer prints SecretID)$/,
    reason: 'Security: a write prints no secret.',
  },
  {
    pattern: /^(var put replaced b=3: exits with 1|= var get .* replaced: output is "map\[a:1 b:2\])/,
    reason: 'A script needs -force to delete the other items of a variable.',
  },
  {
    pattern: /^= job run -output -namespace=staging -: exits with 1, not 0: .* contradicts/,
    reason: "A flag that contradicts the job file could replace another namespace's job.",
  },
  {
    pattern: /^operator scheduler get-config: no longer prints Compose Defaults$/,
    reason: 'All Compose projects have the same defaults.',
  },
  {
    pattern: /^job run -pull .*: exits with 1, not 0: -pull would pull no image/,
    reason: 'The flag had no effect.',
  },
  {
    pattern:
      /^(consul kv put -modify-index=1|sentinel apply -(enforcement-level|registry)=a) .*: exits with 1, not 0/,
    reason: 'The flag had no effect.',
  },
  {
    pattern: /^(var put hyphen key=-: exits with 1|= var get .* hyphen: exits with 1)/,
    reason: 'Without input, the command stored a hyphen over the secret.',
  },
  { pattern: /^top -wide: exits with 1/, reason: 'Memory limits are always shown.' },
  {
    pattern:
      /^ingress configure (-rolling-restarts .*: exits with 1|.*: no longer prints Rolling ?[rR]estarts$)/,
    reason: 'Restarts always roll.',
  },
];
