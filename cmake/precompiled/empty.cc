// CMake needs a source file in every target that produces a precompiled header.
