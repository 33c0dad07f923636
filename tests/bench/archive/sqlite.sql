-- SQLite imports an empty field as an empty text.
update package set multi_arch = nullif(multi_arch, ''), installed_kb = nullif(installed_kb, ''), size = nullif(size, ''),
  homepage = nullif(homepage, '');
