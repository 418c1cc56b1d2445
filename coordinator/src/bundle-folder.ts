/** This module must stay at the top of src/, so that the relative path is correct from both dist/ and bundle/. */
export const bundleFolder = new URL('../bundle/', import.meta.url);
