package shelf

const step = 1
