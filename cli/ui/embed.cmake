# Writes the source OUTPUT, which defines PageFiles() of page_files.h with the text of each of the FILES.
set(source "#include \"cli/ui/page_files.h\"\n#pragma GCC diagnostic ignored \"-Woverlength-strings\"\n")
string(APPEND source "std::span<const dohle::ui::PageFile> dohle::ui::PageFiles() {\n  static constexpr PageFile kFiles[] = {\n")
foreach(path IN LISTS FILES)
  get_filename_component(name ${path} NAME)
  file(READ ${path} text)
  string(APPEND source "{\"${name}\", R\"embedded(${text})embedded\"},\n")
endforeach()
file(WRITE ${OUTPUT} "${source}};\n  return kFiles;\n}\n")
