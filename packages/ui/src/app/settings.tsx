// SPDX-License-Identifier: MPL-2.0
// The settings dialog.

import type { JSX } from 'preact';
import { Button, Dialog, prefer, Segments, usePreference } from '../design/index.ts';
import { frameTexts as texts } from '../strings/frame.ts';

/** Dialog for this browser's preferences: theme, time zone and keyboard shortcuts. */
export function SettingsDialog(props: {
  readonly onClose: () => void;
  readonly onKeys: () => void;
}): JSX.Element {
  const theme = usePreference('theme');
  const zone = usePreference('zone');
  const keys = usePreference('keys');
  return (
    <Dialog title={texts.settings} onClose={props.onClose}>
      <div class="settings">
        <span>{texts.theme.label}</span>
        <Segments
          label={texts.theme.label}
          value={theme}
          onChange={(value) => prefer('theme', value as typeof theme)}
          options={(['system', 'light', 'dark'] as const).map((value) => ({
            value,
            text: texts.theme[value],
          }))}
        />
        <span>{texts.zone.label}</span>
        <Segments
          label={texts.zone.label}
          value={zone}
          onChange={(value) => prefer('zone', value as typeof zone)}
          options={(['local', 'utc'] as const).map((value) => ({ value, text: texts.zone[value] }))}
        />
        <span>{texts.keys.label}</span>
        <Segments
          label={texts.keys.label}
          value={keys}
          onChange={(value) => prefer('keys', value as typeof keys)}
          options={(['on', 'off'] as const).map((value) => ({ value, text: texts.keys[value] }))}
        />
      </div>
      <Button kind="quiet" onClick={props.onKeys}>
        {texts.keyHelp}
      </Button>
    </Dialog>
  );
}
