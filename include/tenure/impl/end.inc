// Gives the rest of the file its warnings back.
#pragma GCC diagnostic pop
