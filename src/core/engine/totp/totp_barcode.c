/* SPDX-License-Identifier: Apache-2.0 */
/* totp_barcode.c — a QR code, by libqrencode, as a picture, by libpng. */
#include <png.h>
#include <qrencode.h>
#include <string.h>

#include "base/library.h"
#include "core/engine/totp/totp.h"

#define QUIET 4 /* modules of white around the code: ISO/IEC 18004, 9.1 */

static struct {
    __typeof__(QRcode_encodeString) *encode;
    __typeof__(QRcode_free) *free;
} qr;
static struct {
    __typeof__(png_image_write_to_memory) *write;
} png;

static const struct library_function qr_functions[] = {
    {"QRcode_encodeString", offsetof(__typeof__(qr), encode)}, {"QRcode_free", offsetof(__typeof__(qr), free)}, {0}};
static const struct library_function png_functions[] = {{"png_image_write_to_memory", offsetof(__typeof__(png), write)},
                                                        {0}};

static struct library qr_library = {.soname = "libqrencode.so.4",
                                    .package = "libqrencode4",
                                    .rpm = "qrencode-libs",
                                    .functions = qr_functions,
                                    .table = &qr};
static struct library png_library = {
    .soname = "libpng16.so.16", .package = "libpng16-16", .rpm = "libpng", .functions = png_functions, .table = &png};

static int load(struct request *req)
{
    struct err err = {0};
    int rc = library_load(&qr_library, &err);
    if (rc == OK)
        rc = library_load(&png_library, &err);
    return rc == OK ? OK : fail_with(req, &err);
}

/* A byte a pixel, black on white, in the middle. */
static void draw(const QRcode *code, size_t pixels, struct buf *ret_image)
{
    size_t width = (size_t)code->width, scale = pixels / (width + 2 * QUIET);
    size_t margin = (pixels - scale * width) / 2;
    buf_reserve(ret_image, pixels * pixels);
    ret_image->len = pixels * pixels;
    memset(ret_image->data, 0xff, ret_image->len);
    for (size_t row = 0; row < scale * width; row++) {
        const unsigned char *modules = &code->data[row / scale * width];
        unsigned char *line = &ret_image->data[(margin + row) * pixels + margin];
        for (size_t i = 0; i < width; i++)
            memset(line + i * scale, (modules[i] & 1) != 0 ? 0 : 0xff, scale);
    }
}

static int compress(struct request *req, const struct buf *drawn, size_t pixels, struct buf *ret_png)
{
    png_image image = {.version = PNG_IMAGE_VERSION,
                       .width = (png_uint_32)pixels,
                       .height = (png_uint_32)pixels,
                       .format = PNG_FORMAT_GRAY};
    png_alloc_size_t size = PNG_IMAGE_PNG_SIZE_MAX(image);
    buf_reserve(ret_png, size);
    if (!png.write(&image, ret_png->data + ret_png->len, &size, 0, drawn->data, 0, NULL))
        return fail(req, ERR_INTERNAL, "cannot create the QR code: %s", image.message);
    ret_png->len += size;
    return OK;
}

int totp_barcode(struct request *req, const char *text, int64_t pixels, struct buf *ret_png)
{
    struct buf drawn = BUF_INIT;
    int rc = request_takes_time(req);
    if (rc == OK)
        rc = load(req);
    if (rc != OK)
        return rc;
    QRcode *code = qr.encode(text, 0, QR_ECLEVEL_M, QR_MODE_8, 1);
    if (code == NULL)
        return fail(req, ERR_INVALID, "this is too long for a QR code; set qr_size=0 to do without one");
    if (pixels < code->width + 2 * QUIET) {
        rc = fail(req, ERR_INVALID, "the QR code needs a qr_size of %d or more", code->width + 2 * QUIET);
    } else {
        draw(code, (size_t)pixels, &drawn);
        rc = compress(req, &drawn, (size_t)pixels, ret_png);
    }
    qr.free(code);
    buf_close(&drawn);
    return rc;
}
