// SPDX-License-Identifier: MPL-2.0
// How pages name a container image.

/** The made-up registry of the images that the servers store. */
const pushedPrefix = 'serai.invalid/';

/** Returns an image's reference without the made-up registry of images that the servers store. */
export const imageReference = (image: string): string =>
  image.startsWith(pushedPrefix) ? image.slice(pushedPrefix.length) : image;

/** Returns an image's name as `serai image list` shows it. A registry's image keeps a digest that its author wrote. */
export const imageName = (image: string): string =>
  image.startsWith(pushedPrefix) ? (imageReference(image).split('@')[0] ?? '') : image;
