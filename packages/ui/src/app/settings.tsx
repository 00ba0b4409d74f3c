// SPDX-License-Identifier: MPL-2.0
// The settings dialog.

import type { JSX } from 'preact';
import { Button, Dialog, SegmentedControl, setPreference, usePreference } from '../design/index.ts';
import { frameStrings as strings } from '../strings/frame.ts';

/** Dialog for this browser's preferences: theme, time zone and keyboard shortcuts. */
export function SettingsDialog(props: {
  readonly onClose: () => void;
  readonly onKeys: () => void;
}): JSX.Element {
  const theme = usePreference('theme');
  const zone = usePreference('zone');
  const keys = usePreference('keys');
  return (
    <Dialog title={strings.settings} onClose={props.onClose}>
      <div class="settings">
        <span>{strings.theme.label}</span>
        <SegmentedControl
          label={strings.theme.label}
          value={theme}
          onChange={(value) => setPreference('theme', value as typeof theme)}
          options={(['system', 'light', 'dark'] as const).map((value) => ({
            value,
            text: strings.theme[value],
          }))}
        />
        <span>{strings.zone.label}</span>
        <SegmentedControl
          label={strings.zone.label}
          value={zone}
          onChange={(value) => setPreference('zone', value as typeof zone)}
          options={(['local', 'utc'] as const).map((value) => ({ value, text: strings.zone[value] }))}
        />
        <span>{strings.keys.label}</span>
        <SegmentedControl
          label={strings.keys.label}
          value={keys}
          onChange={(value) => setPreference('keys', value as typeof keys)}
          options={(['on', 'off'] as const).map((value) => ({ value, text: strings.keys[value] }))}
        />
      </div>
      <Button kind="quiet" onClick={props.onKeys}>
        {strings.keyHelp}
      </Button>
    </Dialog>
  );
}
